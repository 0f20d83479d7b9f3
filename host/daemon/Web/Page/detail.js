// Draws one container, host or network in full. Only here does the page show blocks and routes.

import { describeFlows } from './connections.js';
import { drawAddresses, drawTraffic, linkContainer } from './containers.js';
import { el } from './dom.js';
import { drawCertificate } from './hosts.js';
import { drawMode, drawSubnets } from './networks.js';
import { aside, codes, command, drawChange, drawState, facts, link, loaded, notes, table } from './parts.js';

/** @import { Source } from './api.js' */
/** @import { Certificate, Child, Container, Detail, Flows, Host, Network, Traffic, View } from './types.js' */
/** @typedef {{traffic: Source<Traffic>, flows: Source<Flows>, certificates: Source<Certificate[]>}} Sources */

/**
 * Returns the persistence IDs under which this host's journal may have the open item's events.
 * @param {View} view
 * @returns {string[]}
 */
export function getJournals({ detail, node }) {
  const network = detail?.network?.network.id;
  if (network) return [`host-${node.hostId}-network-${network}`, `network-${network}`];
  if (!detail?.host?.isSelf) return [];
  return detail.container?.endpoints.map((e) => `endpoint-${e.id}`) ?? ['host', 'registry'];
}

/**
 * @param {View} view
 * @param {Sources} sources
 * @returns {Child}
 */
export function drawDetail({ detail, at }, sources) {
  if (detail?.container) {
    return [drawContainer(detail.container, detail.flowNames, at ? null : sources), drawElsewhere(detail)];
  }
  if (detail?.host) return [drawHost(detail.host, sources), drawMembers(detail), drawElsewhere(detail)];
  if (detail?.network) return [drawNetwork(detail.network), drawMembers(detail)];
  const changes = link({ tab: 'changes', open: '' }, 'changes');
  return [drawTitle('', 'Not found'), el('p', {}, 'It may have been removed. See the ', changes, '.')];
}

/**
 * @param {string} kind
 * @param {string} name
 */
const drawTitle = (kind, name) => [el('p', { class: 'dim' }, kind), el('h2', {}, name)];

/**
 * @param {Container} container
 * @param {string[]} flowNames
 * @param {Sources|null} sources Null for a past time, which has no traffic.
 * @returns {Child}
 */
const drawContainer = ({ name, host, hostId, state, names, endpoints, change }, flowNames, sources) => [
  drawTitle('Container', name),
  facts({
    State: drawState(state),
    Change: drawChange(change),
    Host: link({ open: `host/${hostId}` }, host),
    Compose: names.project && `${names.service} in ${names.project}`,
    Aliases: names.aliases.join(', '),
    Runtime: names.runtime,
    'Container ID': names.containerId,
  }),
  endpoints.map((e) => [
    el('h3', {}, 'In network ', link({ open: `network/${e.networkId}` }, e.networkDisplayName)),
    facts({
      State: endpoints.length > 1 && e.state,
      Addresses: drawAddresses(e),
      'MAC address': e.mac && codes([e.mac]),
      'Published ports': codes(e.ports),
      ...drawTraffic([e], sources?.traffic.value ?? null),
      Differences: e.differences,
      Sandbox: e.sandbox,
      'Endpoint ID': e.id.slice(0, 12),
    }),
  ]),
  sources && [
    loaded(sources.traffic, 'the traffic', () => null),
    el('h3', {}, flowNames.length > 0 ? `Connections of ${flowNames.join(', ')}` : 'Connections'),
    loaded(sources.flows, 'the connections', ({ flows, gaps }) => [
      table([
        ['Peer', (f) => (flowNames.includes(f.from) ? `to ${f.to}` : `from ${f.from}`), 'name'],
        ['Port', (f) => codes([f.port])],
        ['Traffic', (f) => describeFlows([f])],
      ], { rows: flows.filter((f) => flowNames.includes(f.from) || flowNames.includes(f.to)) }, 'None were found.'),
      notes(gaps),
    ]),
  ],
];

/**
 * @param {Host} host
 * @param {Sources} sources
 * @returns {Child}
 */
const drawHost = (host, { certificates }) => [
  drawTitle(host.isSelf ? 'This host' : 'Host', host.name),
  facts({
    State: drawState(host.state),
    Address: host.address,
    Role: host.member.role,
    Version: host.member.version,
    Certificate: drawCertificate(host, certificates.value),
    ID: host.member.hostId,
  }),
];

/**
 * @param {Network} row
 * @returns {Child}
 */
const drawNetwork = (row) => [
  drawTitle('Network', row.network.displayName),
  facts({
    'State here': row.state.text && drawState(row.state),
    Change: drawChange(row.change),
    Mode: drawMode(row),
    Subnets: drawSubnets(row),
    Parent: row.network.parent,
    'Name in ipvland': row.network.name !== row.network.displayName && row.network.name,
    ID: row.network.id.slice(0, 12),
  }),
];

/**
 * Lists what belongs to a host or network, each with its place in the other.
 * @param {Detail} detail
 * @returns {Child}
 */
function drawMembers({ host, containers, routes, blocks }) {
  const title = host ? 'Network' : 'Host';
  /** @param {{host: string, networkDisplayName: string}} row */
  const place = (row) => (host ? row.networkDisplayName : row.host);
  return [
    el('h3', {}, 'Containers'),
    table([
      ['Container', (c) => [linkContainer(c), drawChange(c.change)], 'name'],
      ['Addresses', (c) => c.endpoints.map(drawAddresses), 'line'],
      ['State', (c) => drawState({ ...c.state, reason: '' }), 'status'],
    ], containers, 'None.'),
    el('details', { id: 'routes' }, el('summary', {}, `Routes (${routes.total})`), table([
      ['Prefix', (r) => codes([r.prefix])],
      [title, place],
      ['Next hop', (r) => codes([r.nextHop]), 'labelled'],
      ['State', (r) => [r.kernel === '-' ? r.state : `${r.state}, ${r.kernel}`, aside(r.reason)], 'line'],
    ], routes, 'None.')),
    el('details', { id: 'blocks' }, el('summary', {}, `Address blocks (${blocks.total})`),
      table([['Block', (b) => codes([b.block])], [title, place]], blocks, 'None.')),
  ];
}

/**
 * @param {Detail} detail
 * @returns {Child}
 */
const drawElsewhere = ({ host, elsewhere }) => host && elsewhere && el('details', { id: 'elsewhere' },
  el('summary', {}, 'Journal'),
  el('p', {}, `The page of ${host.name} shows its journal. `, elsewhere.url
    ? el('a', { href: elsewhere.url, rel: 'noreferrer' }, 'Open it.')
    : ['Close any other tunnel on that port, and run ', el('code', {}, 'ipvlanctl page'), ' in this session:',
      command(elsewhere.advice)]));
