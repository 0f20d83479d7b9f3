// Lists the networks with the use of their subnets.

import { el } from './dom.js';
import { aside, codes, drawChange, drawState, formatCount, link, table } from './parts.js';

/** @import { Child, Network, Usage, View } from './types.js' */

/** @param {Usage} usage */
function drawUsage({ subnet, range, used, size }) {
  const total = size > 2 ** 32 ? `about 2^${Math.round(Math.log2(size))}` : formatCount(size);
  return [
    el('meter', { value: size > 0 ? used / size : 1, high: 0.9, optimum: 0, 'aria-label': `Use of ${subnet}` }),
    aside(`${formatCount(used)} of ${total} addresses in use${range && ` (${range})`}`),
  ];
}

/** @param {Network} row */
export const drawSubnets = ({ network }) => network.subnets.map((subnet) => {
  const usage = network.usage?.find((u) => u.subnet === subnet);
  return el('div', { class: 'subnet' }, codes([subnet]), usage && drawUsage(usage));
});

/** @param {Network} row */
export const drawMode = ({ mode, network }) => [
  mode,
  [network.policy !== 'open' && network.policy, network.encrypted && 'encrypted']
    .map((word) => word && [' ', el('span', { class: 'badge' }, word)]),
];

/**
 * @param {View} view
 * @returns {Child}
 */
export const drawNetworks = (view) => el('section', { id: 'networks' }, el('h2', {}, 'Networks'), table([
  ['Network', (n) => [link({ open: `network/${n.network.id}` }, n.network.displayName), drawChange(n.change)], 'name'],
  ['Mode', drawMode],
  ['Subnets', drawSubnets, 'line'],
  ['Endpoints', (n) => formatCount(n.endpoints), 'labelled number'],
  [`State on ${view.node.host}`, (n) => n.state.text && drawState(n.state), 'status'],
], view.networks, 'No network matches.'));
