// Lists the containers of all hosts by Compose project or namespace.

import { el } from './dom.js';
import {
  aside, codes, command, drawChange, drawState, empty, formatBytes, formatCount, groupedTable, link, loaded, more, notes,
  plural,
} from './parts.js';

/** @import { Source } from './api.js' */
/** @import { Column } from './parts.js' */
/** @import { Child, Container, Counter, Endpoint, Traffic, View } from './types.js' */

const MAX_PORTS = 6;

/** @type {WeakMap<Traffic, Map<string, Record<Counter, number>>>} */
const indexes = new WeakMap();

/** @param {Container} container */
export const linkContainer = (container) => link({ open: `container/${container.key}` }, container.name);

/**
 * Draws the sums of the endpoints' counters, or nothing if no host has reported any.
 * @param {Endpoint[]} endpoints
 * @param {Traffic|null} traffic
 * @returns {Partial<Record<'Received'|'Sent'|'Drops', Child>>}
 */
export function drawTraffic(endpoints, traffic) {
  if (traffic === null) return {};
  if (!indexes.has(traffic)) indexes.set(traffic, new Map(traffic.endpoints.map((e) => [e.id, e])));
  const found = endpoints.flatMap((e) => indexes.get(traffic)?.get(e.id) ?? []);
  const sum = (/** @type {Counter} */ counter) => found.reduce((total, e) => total + e[counter], 0);
  return found.length === 0 ? {} : {
    Received: [formatBytes(sum('receivedBytes')), aside(plural(sum('receivedPackets'), 'packet'))],
    Sent: [formatBytes(sum('sentBytes')), aside(plural(sum('sentPackets'), 'packet'))],
    Drops: el('span', { class: sum('drops') > 0 ? 'is-failure' : 'dim' }, formatCount(sum('drops'))),
  };
}

/** @param {Endpoint} endpoint */
export const drawAddresses = (endpoint) =>
  codes([...endpoint.addresses.map((a) => a.split('/')[0]), ...endpoint.serviceAddresses.map((a) => `${a} (service)`)]);

/** @param {Container} container */
function drawPorts({ endpoints }) {
  const ports = [...new Set(endpoints.flatMap((e) => e.ports))]; // Docker gives them to each of its networks.
  return [codes(ports.slice(0, MAX_PORTS)), aside(ports.length > MAX_PORTS && 'and more')];
}

/** @type {Column<Container>[]} */
const COLUMNS = [
  ['Container', (c) => [linkContainer(c), drawChange(c.change)], 'name'],
  ['Host', (c) => link({ open: `host/${c.hostId}` }, c.host), 'labelled host'],
  ['Addresses', (c) => c.endpoints.map((e) => el('div', {}, drawAddresses(e), aside(e.networkDisplayName))), 'line'],
  ['Published ports', drawPorts, 'labelled line'],
  ['State', (c) => drawState(c.state), 'status'],
];

/**
 * @param {View} view
 * @param {Source<Traffic>} traffic
 * @returns {Child}
 */
export function drawContainers(view, traffic) {
  if (view.firstSteps.length > 0) {
    return el('section', { id: 'first-steps', class: 'card' }, el('h2', {}, 'There are no containers yet'),
      el('p', {}, `To start one, run this as root on ${view.node.host}:`), command(view.firstSteps.join('\n')));
  }
  const titles = /** @type {const} */ (['Received', 'Sent', 'Drops']);

  /** @type {Column<Container>[]} */
  const counters = titles.map((title) => [title, (c) => drawTraffic(c.endpoints, traffic.value)[title], 'labelled number']);
  const groups = view.groups.map(({ name, kind, containers: { rows, total } }) => ({
    rows,
    title: (name || view.groups.length > 1) && [
      name ? link({ search: name }, name) : 'Other containers',
      el('span', { class: 'dim' }, ` ${kind}${kind && ', '}${rows.length < total ? `${rows.length} of ` : ''}`,
        plural(total, 'container')),
    ],
  }));
  return el('section', { id: 'containers' },
    el('div', { class: 'title' }, el('h2', {}, 'Containers'), !view.at && el('p', { class: 'dim small' }, 'Below: ',
      el('a', { href: '#connections', 'data-jump': true }, 'who talks to whom'), ', ',
      el('a', { href: '#hosts', 'data-jump': true }, 'hosts'))),
    el('div', {}, !view.at && traffic.error && loaded(traffic, 'the traffic', () => null)),
    groups.length === 0 ? empty('No container matches.') : groupedTable([...COLUMNS, ...(view.at ? [] : counters)], groups),
    more(groups.flatMap((group) => group.rows).length, view.containers),
    !view.at && notes(traffic.value?.gaps ?? []));
}
