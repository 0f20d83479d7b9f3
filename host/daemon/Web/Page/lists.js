// Everything in lists, one shown at a time: endpoints of all hosts, routes, blocks, and what has changed since the page was opened.

import { drawConnections } from './connections.js';
import { byId, el, natural, setText } from './dom.js';
import { Grid } from './grid.js';
import { POLICY_LISTS, pollList } from './policy.js';
import { findCutCells, judgeRoute } from './reach.js';

const MAX_CHANGES = 500;
const MAX_GAPS = 3;

const ENDPOINT_SIGNS = { joined: 'reached', degraded: 'cut', created: 'doubt', failed: 'cut', left: 'quiet', detached: 'quiet' };

function endpointState(e) {
  if (e.stale) return { text: `stale, was ${e.state}`, level: 'doubt', tone: 'is-dim' };
  if (e.isCut && e.state === 'joined') return { text: 'joined, but unreachable', level: 'cut', tone: 'is-bad' };
  return { text: `${e.state}${e.reason ? `: ${e.reason}` : ''}`, level: ENDPOINT_SIGNS[e.state] ?? 'doubt', tone: e.reason ? 'is-bad' : '' };
}

const LISTS = {
  endpoints: {
    title: 'Endpoints',
    empty: 'No endpoint matches.',
    kind: 'endpoint',
    columns: [
      { title: 'Endpoint', width: '1fr', cell: (e) => ({ text: e.name || e.id.slice(0, 12) }) },
      { title: 'Host', width: '0.7fr', cell: (e) => ({ text: e.host }) },
      { title: 'Network', width: '1fr', cell: (e) => ({ text: e.network }) },
      { title: 'Addresses', width: '1.6fr', isLine: true, cell: (e) => ({ text: [...e.addresses, ...(e.serviceAddresses ?? []).map((a) => `${a} (service)`)].join(', '), tone: 'is-code' }) },
      { title: 'State', width: '1.6fr', cell: endpointState },
      { title: 'Sandbox', width: '1fr', isExtra: true, cell: (e) => ({ text: e.sandbox, tone: 'is-dim' }) },
    ],
    order: (a, b) => Boolean(b.reason) - Boolean(a.reason) || natural(a.name, b.name),
    open: (row) => `endpoint/${row.key}`,
  },
  routes: {
    title: 'Routes',
    empty: 'No route matches.',
    kind: 'route',
    columns: [
      { title: 'Prefix', width: '1fr', cell: (r) => ({ text: r.prefix, tone: 'is-code' }) },
      { title: 'Network', width: '0.8fr', cell: (r) => ({ text: r.network }) },
      { title: 'Host', width: '0.7fr', cell: (r) => ({ text: r.host }) },
      { title: 'Next hop', width: '1fr', isLine: true, cell: (r) => ({ text: r.nextHop && `${r.nextHop}${r.device ? ` on ${r.device}` : ''}`, tone: 'is-code' }) },
      { title: 'State', width: 110, cell: (r) => ({ text: r.state, level: judgeRoute(r).level }) },
      { title: 'Kernel', width: 90, cell: (r) => ({ text: r.kernel, tone: r.kernel === 'conflict' || r.kernel === 'missing' ? 'is-bad' : '' }) },
      { title: 'Why', width: '2fr', cell: (r) => ({ text: r.reason, tone: 'is-dim' }) },
    ],
    order: (a, b) => rank(b) - rank(a) || natural(a.network, b.network) || natural(a.prefix, b.prefix),
    open: (row) => `route/${row.key}`,
  },
  blocks: {
    title: 'Blocks',
    empty: 'No block matches.',
    kind: 'block',
    columns: [
      { title: 'Block', width: '1fr', cell: (b) => ({ text: b.block, tone: 'is-code' }) },
      { title: 'Network', width: '1fr', cell: (b) => ({ text: b.network }) },
      { title: 'Owner', width: '1fr', cell: (b) => ({ text: b.host }) },
      { title: 'Epoch', width: 80, isExtra: true, cell: (b) => ({ text: String(b.epoch) }) },
      { title: 'In use', width: '1fr', isLabelled: true, cell: (b) => (b.used === null || b.used === undefined ? { text: 'see the owning host', tone: 'is-dim' } : { text: String(b.used) }) },
    ],
    order: (a, b) => natural(a.network, b.network) || natural(a.block, b.block),
    open: (row) => `route-between/${row.hostId}/${row.networkId}`,
  },
  ...POLICY_LISTS,
  changes: {
    title: 'Changes',
    kind: 'change',
    empty: 'Nothing has changed since this page was opened.',
    columns: [
      { title: 'At', width: 90, cell: (c) => ({ text: c.at, tone: 'is-dim' }) },
      { title: 'What', width: '1fr', cell: (c) => ({ text: c.what }) },
      { title: 'Change', width: '2fr', cell: (c) => ({ text: c.text, level: c.level }) },
    ],
    open: (row) => row.to,
  },
};

const SEVERITY = { cut: 2, doubt: 1 };
const rank = (route) => SEVERITY[judgeRoute(route).level] ?? 0;

export class Lists {
  #shown = 'endpoints';
  #changes = [];
  #number = 0;
  #isStale = true;
  #cut = new Set();
  #polled = { rows: [], notes: [] };
  #polling = new AbortController();

  constructor(open) {
    this.grid = new Grid(byId('list'), { label: '', rowHeight: 30, stacks: true, onOpen: (row) => LISTS[this.#shown].open && open(LISTS[this.#shown].open(row)) });
    this.tabs = new Map(Object.entries(LISTS).map(([key, list]) => {
      const count = el('b');
      const tab = el('button', { type: 'button', role: 'tab', id: `tab-${key}`, 'aria-controls': 'list-panel', on: { click: () => this.show(key), keydown: (e) => this.#key(e, key) } }, `${list.title} `, count);
      return [key, { tab, count }];
    }));
    byId('tabs').append(...[...this.tabs.values()].map((t) => t.tab));
  }

  show(key) {
    this.#shown = key;
    for (const [name, { tab }] of this.tabs) {
      tab.setAttribute('aria-selected', String(name === key));
      tab.tabIndex = name === key ? 0 : -1;
    }
    const list = LISTS[key];
    byId('list-panel').setAttribute('aria-labelledby', `tab-${key}`);
    byId('list').setAttribute('aria-label', list.title);
    byId('connections').hidden = key !== 'connections';
    this.grid.setColumns(list.columns);
    setText(this.grid.empty, list.empty);
    this.grid.root.scrollTop = 0;
    this.#poll(list);
    this.#isStale = true;
    this.redraw();
  }

  /** @param dirty kinds of which something is different. */
  draw(model, search, dirty) {
    const cut = findCutCells(model);
    if (cut.length !== this.#cut.size || cut.some((key) => !this.#cut.has(key))) {
      this.#cut = new Set(cut);
      if (this.#shown === 'endpoints') this.#isStale = true;
    }
    for (const [key, list] of Object.entries(LISTS)) {
      const isShown = key === this.#shown;
      if (list.paths) {
        if (isShown) this.#drawPolled(this.#polled.rows.filter((row) => search?.matches('policy', row) ?? true));
        continue;
      }
      if (!dirty.has(list.kind) && !(isShown && this.#isStale)) continue;
      const found = list.kind === 'change' ? [...this.#changes] : this.#find(model, list, search);
      setText(this.tabs.get(key).count, found.length.toLocaleString('en'));
      if (isShown) this.grid.setRows(list.kind === 'change' ? found : sorted(found, list.order, model, this.#cut));
    }
    this.#isStale = false;
    const gaps = this.#shown === 'endpoints' ? model.directory.gaps : this.#polled.notes;
    const sentences = gaps.slice(0, MAX_GAPS).map((gap) => gap.replace(/^(host|loading)/, (word) => word[0].toUpperCase() + word.slice(1)));
    setText(byId('list-note'), [...sentences, ...(gaps.length > MAX_GAPS ? [`Further affected hosts: ${gaps.length - MAX_GAPS}.`] : [])].join(' '));
  }

  /** @returns what has changed in words, or null if it is nothing to speak of. */
  note(message, before) {
    const change = inWords(message, before);
    if (change === null) return null;
    this.#changes.unshift({ key: `change-${this.#number++}`, at: new Date().toLocaleTimeString('en-GB'), ...change });
    this.#changes.length = Math.min(this.#changes.length, MAX_CHANGES);
    return change;
  }

  #drawPolled(rows) {
    const isMap = this.#shown === 'connections';
    this.grid.setRows(isMap ? [] : rows);
    if (isMap) drawConnections(byId('connections'), rows);
  }

  #poll(list) {
    this.#polling.abort();
    this.#polling = new AbortController();
    this.#polled = { rows: [], notes: list.paths ? ['loading.'] : [] };
    if (!list.paths) return;
    pollList(list, this.#polling.signal, (listing) => {
      this.#polled = listing;
      this.redraw();
    });
  }

  #find(model, list, search) {
    const found = [];
    for (const [key, value] of list.kind === 'endpoint' ? model.allEndpoints() : model[list.kind]) {
      if (search === null || search.matches(list.kind, value, Object.values(shownNames(value, model)).join('\n'))) found.push({ key, value });
    }
    return found;
  }

  #key(event, key) {
    const keys = Object.keys(LISTS);
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (step === undefined) return;
    const next = keys[(keys.indexOf(key) + step + keys.length) % keys.length];
    this.show(next);
    this.tabs.get(next).tab.focus();
  }
}

/** Local endpoints do not name their host, and routes and blocks carry only their network's own name. */
const shownNames = (value, model) => ({ host: value.host || (model.node?.host ?? ''), network: model.network.get(value.networkId)?.name ?? value.network });

const sorted = (found, order, model, cut) => found.sort((a, b) => order(a.value, b.value)).map(({ key, value }) => ({ ...value, ...shownNames(value, model), key, isCut: cut.has(`${value.hostId}/${value.networkId}`) }));

const NAMES = {
  host: (h) => `host ${h.host || h.address}`,
  network: (n) => `network ${n.name}`,
  block: (b) => `block ${b.block} of ${b.network}`,
  endpoint: (e) => `endpoint ${e.name || e.id.slice(0, 12)}`,
  route: (r) => `route ${r.prefix} from ${r.host}`,
};

const STATES = {
  host: (h) => (h.copyOf ? 'copy' : !h.reachable ? (h.status === 'gone' ? 'not a member' : 'unreachable') : h.state || h.status.toLowerCase()),
  network: (n) => n.state,
  block: (b) => `owned by ${b.host}`,
  endpoint: (e) => e.state,
  route: (r) => (r.kernel === 'installed' || r.kernel === '-' ? r.state : `${r.state}, ${r.kernel}`),
};

function inWords(message, before) {
  const { kind, key } = message;
  const name = NAMES[kind];
  if (!name) return null;
  const after = message.gone ? undefined : message[kind];
  const [was, is] = [before && STATES[kind](before), after && STATES[kind](after)];
  if (was === is) return null;
  const level = kind === 'route' && after ? judgeRoute(after).level : ENDPOINT_SIGNS[is];
  return { what: name(after ?? before), text: was === undefined ? `${is} (new)` : is === undefined ? `removed (was ${was})` : `${was} → ${is}${after.reason ? `: ${after.reason}` : ''}`, level, to: `${kind}/${key}` };
}
