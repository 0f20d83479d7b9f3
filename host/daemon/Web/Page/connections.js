// Draws the policy as a map: sources on the left, destinations with their ports on the right, and a line for each rule
// or recent denial. A list under it has the rule that would allow each denied connection.

import { el } from './dom.js';

/** @typedef {import('./policy.js').Rule} Rule */
/** @typedef {import('./policy.js').Denial} Denial */
/**
 * @typedef {object} Connection
 * @property {string} key
 * @property {string} verdict `allowed`, `denied` or `audited`.
 * @property {string} from
 * @property {string} to
 * @property {string} port
 * @property {number} [packets]
 * @property {string} [note]
 * @property {boolean} [unsafe]
 */

const MAX_CONNECTIONS = 60;
const ROW_HEIGHT = 60;
const SVG = 'http://www.w3.org/2000/svg';

/** @type {Record<string, string>} */
const VERDICTS = { allowed: 'allowed by a rule', denied: 'denied', audited: 'passed, but would be denied (policy=audit)' };

/**
 * Combines the rules with the denials that no rule allows by now. Denials come first, so that the limit never hides one
 * in favour of a rule.
 * @param {Rule[]} rules
 * @param {Denial[]} denials
 * @returns {Connection[]}
 */
export function getConnections(rules, denials) {
  /** @type {Map<string, Connection>} */
  const connections = new Map();
  for (const { verdict, from, to, port, packets, note, unsafe } of denials.filter((d) => !d.allowed)) {
    const key = `${verdict} ${from} ${to} ${port}`;
    const earlier = connections.get(key);
    connections.set(key, { key, verdict, from, to, port, packets: packets + (earlier?.packets ?? 0), note: earlier?.note || note, unsafe: earlier?.unsafe || unsafe });
  }
  const allowed = rules.filter((r) => r.to !== '').map((r) => ({ key: r.rule, verdict: 'allowed', from: r.from, to: r.to, port: r.port }));
  return [...connections.values(), ...allowed];
}

/**
 * @param {HTMLElement} root
 * @param {Connection[]} all
 */
export function drawConnections(root, all) {
  const signature = JSON.stringify(all);
  if (root.dataset.signature === signature) return; // Keeps the selection while a command is being copied.
  root.dataset.signature = signature;
  const connections = all.slice(0, MAX_CONNECTIONS);
  const blocked = connections.filter((c) => c.verdict !== 'allowed');
  root.replaceChildren(
    all.length === 0 ? el('p', { class: 'dim' }, 'No rule or denied connection matches.') : drawMap(connections),
    el('p', { class: 'note' }, all.length > connections.length ? `${all.length - connections.length} more are not drawn. Search to narrow the map.` : ''),
    ...(blocked.length === 0 ? [] : [el('h3', {}, 'Rules that would allow the missing connections'), el('ul', { class: 'plain remedies' }, blocked.map(drawRemedy))]),
  );
}

/** @param {Connection} connection */
const getTarget = (connection) => `${connection.to} ${connection.port}`;

/**
 * @param {Connection[]} connections
 * @returns {HTMLElement}
 */
function drawMap(connections) {
  const sources = [...new Set(connections.map((c) => c.from))].sort();

  // A destination is placed near its sources, which avoids most crossings.
  const targets = [...new Set(connections.map(getTarget))]
    .map((name) => connections.filter((c) => getTarget(c) === name))
    .map((lines) => ({ lines, position: lines.reduce((sum, c) => sum + sources.indexOf(c.from), 0) / lines.length }))
    .sort((a, b) => a.position - b.position || getTarget(a.lines[0]).localeCompare(getTarget(b.lines[0])));
  const height = Math.max(sources.length, targets.length) * ROW_HEIGHT;
  const getY = (/** @type {number} */ index, /** @type {number} */ count) => ((index + 0.5) * height) / count;
  const paths = targets.flatMap(({ lines }, index) => lines.map((c) => {
    const [from, to] = [getY(sources.indexOf(c.from), sources.length), getY(index, targets.length)];
    return createSvg('path', { class: `line is-${c.verdict}`, d: `M0 ${from} C50 ${from} 50 ${to} 100 ${to}` });
  }));
  const map = el('div', { class: 'connections', role: 'img', 'aria-label': connections.map((c) => `${c.from} to ${getTarget(c)}: ${c.verdict}`).join('; ') },
    el('div', { class: 'ends' }, sources.map((name) => el('div', { class: 'end', title: name }, el('span', {}, name)))),
    createSvg('svg', { viewBox: `0 0 100 ${height}`, preserveAspectRatio: 'none' }, ...paths),
    el('div', { class: 'ends' }, targets.map(({ lines: [c] }) => el('div', { class: 'end', title: getTarget(c) }, el('span', {}, c.to), el('code', {}, c.port)))));
  map.style.height = `${height}px`;
  const legend = Object.entries(VERDICTS).filter(([verdict]) => connections.some((c) => c.verdict === verdict)).map(([verdict, text]) =>
    el('li', {}, createSvg('svg', { viewBox: '0 0 40 10', 'aria-hidden': 'true' }, createSvg('path', { class: `line is-${verdict}`, d: 'M0 5 H40' })), text));
  return el('div', {}, el('ul', { class: 'line-legend' }, legend), el('p', { class: 'ends-title dim small' }, el('span', {}, 'From'), el('span', {}, 'To')), map);
}

/**
 * @param {Connection} connection
 * @returns {HTMLElement}
 */
function drawRemedy({ verdict, from, to, port, packets, note, unsafe }) {
  const command = ['ipvlanctl policy allow', ...[from, to, port].map(quote)].join(' ');
  return el('li', {},
    el('p', {}, el('b', { class: verdict === 'denied' ? 'is-bad' : 'mark' }, verdict), ` ${from} to ${to} ${port}, ${packets} ${packets === 1 ? 'packet' : 'packets'}`),
    unsafe ? null : el('code', {}, command),
    note ? el('p', { class: 'dim small' }, `${unsafe ? 'No rule is suggested' : 'Note'}: ${note}`) : null);
}

/**
 * Quotes a word for the shell, because a selector can contain any label.
 * @param {string} word
 */
const quote = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/**
 * @param {string} tag
 * @param {Record<string, string>} attributes
 * @param {SVGElement[]} children
 * @returns {SVGElement}
 */
function createSvg(tag, attributes, ...children) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}
