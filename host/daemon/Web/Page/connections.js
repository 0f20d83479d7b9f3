// Draws a map for each network: clients on the left, servers with their ports on the right, and a line for each flow.

import { el } from './dom.js';
import { empty, formatBytes, link, notes, plural } from './parts.js';

/** @import { Child, Flow, Flows, View } from './types.js' */

const MAX_FLOWS = 60;

/** @type {Record<string, string>} */
const STATES = {
  answered: 'answered',
  unanswered: 'no reply',
  denied: 'denied',
  audited: 'passed, but would be denied',
};

/** @param {Flow} flow */
const getTarget = (flow) => `${flow.to} ${flow.port}`;

/** @param {Flow} flow */
const isBlocked = (flow) => flow.state === 'denied' || flow.state === 'audited';

/**
 * Returns the size of some flows, or else why they have none.
 * @param {Flow[]} flows
 */
export function describeFlows(flows) {
  const connections = flows.reduce((sum, flow) => sum + flow.connections, 0);
  const bytes = flows.some((flow) => flow.bytes !== null) && flows.reduce((sum, flow) => sum + (flow.bytes ?? 0), 0);
  const states = new Set(flows.map((flow) => flow.state));
  const problems = [...states].filter((state) => state !== 'answered')
    .map((state) => (states.size > 1 ? `${STATES[state]} for some clients` : STATES[state]));
  const sizes = connections > 0 ? [plural(connections, 'connection'), bytes !== false && formatBytes(bytes)] : [];
  return [...sizes, ...problems].filter(Boolean).join(', ');
}

/**
 * @param {Flows} report Its denied flows come first, so that the limit hides them last.
 * @param {View} view
 * @param {string} search Selects flows by their own text, or by a container that it has found.
 * @returns {Child}
 */
export function drawConnections({ flows, gaps }, view, search) {
  const words = search.toLowerCase().split(' ');
  const found = new Set(view.flowNames);
  const matches = flows.filter((flow) => found.has(flow.from) || found.has(flow.to)
    || words.every((word) => `${flow.from} ${getTarget(flow)} ${flow.network} ${flow.state}`.toLowerCase().includes(word)));
  const shown = matches.slice(0, MAX_FLOWS);
  const omitted = matches.length - shown.length;
  const networks = [...Map.groupBy(shown, (flow) => flow.network)].sort(([a], [b]) => a.localeCompare(b));
  const legend = Object.entries(STATES).filter(([state]) => shown.some((flow) => flow.state === state));
  return [
    shown.length === 0 ? empty(flows.length > 0 ? 'No connection matches.' : 'No connections were found.') : el('div', {},
      el('ul', { class: 'legend' },
        legend.map(([state, text]) => el('li', {}, drawLines([[state, 50, 50]]), text)),
        el('li', { class: 'dim' }, 'Clients are on the left, servers on the right.'),
        shown.some(isBlocked) && el('li', {}, link({ tab: 'policy' }, 'Suggested rules'))),
      el('div', { class: 'maps' }, networks.map(([name, own]) => drawMap(name, own)))),
    notes([omitted > 0 && `${omitted} more are not drawn. Search to narrow the map.`, ...gaps]),
  ];
}

/** @param {[string, number, number][]} lines The state of each line, and the height of its ends in percent. */
const drawLines = (lines) =>
  el('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, lines.map(([state, from, to]) =>
    el('path', { class: `flow is-${state}`, d: `M0 ${from} C50 ${from} 50 ${to} 100 ${to}` })));

/**
 * @param {string} network
 * @param {Flow[]} flows
 */
function drawMap(network, flows) {
  const sources = [...new Set(flows.map((flow) => flow.from))].sort();

  // A server is placed near its clients, which avoids most crossings.
  const getPosition = (/** @type {Flow[]} */ own) => own.reduce((sum, f) => sum + sources.indexOf(f.from), 0) / own.length;
  const targets = [...Map.groupBy(flows, getTarget).values()]
    .sort((a, b) => getPosition(a) - getPosition(b) || getTarget(a[0]).localeCompare(getTarget(b[0])));
  const getY = (/** @type {number} */ index, /** @type {unknown[]} */ all) => ((index + 0.5) * 100) / all.length;
  const label = flows.map((flow) => `${flow.from} to ${getTarget(flow)}: ${describeFlows([flow])}`).join('; ');
  return el('div', { class: 'card' }, el('h3', {}, network || 'Other addresses'),
    el('div', { class: 'map', role: 'img', 'aria-label': label },
      el('div', { class: 'ends' }, sources.map((name) => el('div', { class: 'end' }, name))),
      el('div', { class: 'lines' }, drawLines(targets.flatMap((own, index) =>
        own.map((flow) => [flow.state, getY(sources.indexOf(flow.from), sources), getY(index, targets)])))),
      el('div', { class: 'ends' }, targets.map((own) => el('div', { class: 'end' },
        own[0].to, ' ', el('code', {}, own[0].port), el('div', { class: 'dim small' }, describeFlows(own)))))));
}
