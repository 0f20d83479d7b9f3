// What a person types, as a test of each thing: words that must all be found in it, or an address, which finds what contains it.

import { contains, parsePrefix } from './address.js';
import { modeOf, protectionOf } from './reach.js';

/** @returns null: nothing is searched for; else `{matches(kind, value, extraText?), prefix, text}`; the prefix is null unless it is an address. */
export function searchFor(text) {
  const words = text.trim().toLowerCase().split(/\s+/).filter((w) => w !== '');
  if (words.length === 0) return null;
  const prefix = words.length === 1 && /[.:]/.test(words[0]) ? parsePrefix(words[0]) : null;
  return {
    prefix,
    text: text.trim(),
    matches: (kind, value, extra = '') => words.every((w) => has(haystack(kind, value), w) || extra.toLowerCase().includes(w)) || (prefix !== null && lies(prefix, prefixesOf(kind, value))),
  };
}

const TEXTS = {
  host: (h) => [h.host, h.address, h.hostId, h.status, h.reachable ? '' : 'unreachable', h.role, h.version, h.copyOf, h.state, h.why],
  network: (n) => [n.name, n.ownName, n.id, modeOf(n), n.parent, n.state, n.reason, ...protectionOf(n), ...n.subnets],
  block: (b) => [b.block, b.host, b.network, b.ownNetwork, b.networkId],
  endpoint: (e) => [e.name, e.ownName, e.id, e.network, e.ownNetwork, e.host, e.state, e.stale ? 'stale' : '', e.sandbox, e.reason, ...e.addresses, ...e.serviceAddresses ?? [], ...Object.values(e.names ?? {}).flat()],
  policy: (p) => [p.from, p.to, p.as, p.port, p.verdict, p.source, p.destination],
  route: (r) => [r.prefix, r.network, r.ownNetwork, r.host, r.nextHop, r.device, r.state, r.kernel, r.reason],
};

/** Short words such as "db" occur in most hexadecimal IDs, so only the start of an ID matches, from four digits. */
const MIN_ID_DIGITS = 4;
const HEX_ID = /[0-9a-f]{12,}/g;

const known = new WeakMap();

function haystack(kind, value) {
  if (!known.has(value)) {
    const all = TEXTS[kind](value).join('\n').toLowerCase();
    known.set(value, { all, text: all.replace(HEX_ID, '\n'), ids: all.match(HEX_ID) ?? [] });
  }
  return known.get(value);
}

const has = ({ all, text, ids }, word) =>
  text.includes(word) || (/^[0-9a-f]+$/.test(word) ? word.length >= MIN_ID_DIGITS && ids.some((id) => id.startsWith(word)) : all.includes(word));

function prefixesOf(kind, value) {
  const texts = { network: value.subnets, block: [value.block], route: [value.prefix], endpoint: value.addresses?.map((a) => a.split('/')[0]) }[kind] ?? [];
  return texts.map(parsePrefix).filter((p) => p !== null);
}

const lies = (wanted, prefixes) => prefixes.some((p) => contains(p, wanted) || contains(wanted, p));
