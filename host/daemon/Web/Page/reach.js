// Judges what the node shows: which hosts' containers this host's containers reach, and why not. Pure.

/** Levels of reach, the worst first. A cell, a host and a figure take the worst of what they are made of. */
export const LEVELS = {
  cut: { word: 'unreachable', rank: 6 },
  doubt: { word: 'uncertain', rank: 5 },
  reached: { word: 'reachable', rank: 4 },
  wire: { word: 'switched', rank: 3 },
  alone: { word: 'isolated', rank: 2 },
  quiet: { word: 'no routes', rank: 1 },
  here: { word: 'this host', rank: 0 },
  none: { word: 'not in this network', rank: -1 },
};

export const LEGEND = [
  ['reached', 'the kernel has a route to the containers on that host'],
  ['doubt', 'the route is still installed, but its host is not responding in the cluster (suspect, then stale)'],
  ['cut', 'there is no route: withdrawn, rejected, missing, or in conflict'],
  ['wire', 'L2: the hosts are connected by a switch, so no route is needed'],
  ['quiet', 'the host owns addresses in the network but advertises no route'],
  ['alone', 'no parent link: containers reach each other on one host only'],
  ['here', 'the host serving this page'],
];

export const worst = (levels) => levels.reduce((a, b) => (LEVELS[b].rank > LEVELS[a].rank ? b : a), 'none');

/** A network without a parent of its own has a dummy link that is named after it. */
export const isIsolated = (network) => network.parent === `di-${network.id.slice(0, 12)}`;

/** A parent that is a link of each container is out of every host's sight. */
const isInContainer = (network) => network.parentKind === 'container';

export const parentOf = (network) => (isInContainer(network) ? `${network.parent} in each container` : network.parent);

const SENTENCES = {
  rejected: 'rejected',
  withdrawn: 'withdrawn: its next hop is down',
  suspect: 'suspect: its host is unreachable in the cluster; the route is kept while the next hop responds',
  stale: 'stale: its host is not a member or has been unreachable for a long time; the route is kept while the next hop responds',
  missing: 'missing in the kernel',
  conflict: 'conflict: the kernel has another route for this prefix',
  overruled: 'overruled: the kernel prefers a route from another source',
};

/** @returns {{level: string, why: string}} of one route; `why` is empty where nothing is wrong. */
export function judgeRoute(route) {
  if (route.state === 'own') return { level: 'here', why: '' };
  const [level, what] =
    route.state === 'routed' ? ['reached', '']
    : route.state === 'rejected' || route.state === 'withdrawn' ? ['cut', route.state]
    : route.kernel === 'conflict' || route.kernel === 'missing' ? ['cut', route.kernel]
    : route.state === 'suspect' || route.state === 'stale' ? ['doubt', route.state]
    : route.kernel === 'overruled' ? ['doubt', route.kernel]
    : route.state === 'accepted' && route.kernel === 'installed' ? ['reached', '']
    : ['doubt', route.state];
  if (level === 'reached') return { level, why: '' };
  const hop = what === 'withdrawn' && route.nextHop ? ` (${route.nextHop}${route.device ? ` on ${route.device}` : ''})` : '';
  return { level, why: `${SENTENCES[what] ?? what}${hop}${route.reason && what !== 'conflict' ? `: ${route.reason}` : route.reason ? ` (${route.reason})` : ''}` };
}

/**
 * What lies between this host and another in one network.
 * @returns {{level: string, why: string, count: number}} `count`: blocks or routes of that level.
 */
export function judgeCell(cell, network, isSelf) {
  if (!cell) return NOTHING;
  let known = judged.get(cell);
  if (known?.network !== network || known.isSelf !== isSelf) judged.set(cell, (known = { network, isSelf, verdict: judge(cell, network, isSelf) }));
  return known.verdict;
}

const NOTHING = { level: 'none', why: '', count: 0 };

/** A cell in which something has changed is another object, so what was thought of it stands as long as it is there. */
const judged = new WeakMap();

function judge(cell, network, isSelf) {
  const blocks = cell.block.size;
  if (isSelf) return { level: blocks + cell.route.size > 0 ? 'here' : 'none', why: '', count: blocks };
  if (isIsolated(network)) return { level: 'alone', why: 'the network has no parent link, so no traffic leaves a host', count: blocks };
  if (isInContainer(network)) return { level: 'quiet', why: `its parent is ${parentOf(network)}, so the host cannot determine reachability`, count: blocks };
  if (cell.route.size === 0) {
    return network.mode === 'l2'
      ? { level: 'wire', why: `on the segment of ${network.parent}, if the switch connects both hosts`, count: blocks }
      : { level: 'quiet', why: 'the host owns addresses but advertises no route, because it has no containers in this network', count: blocks };
  }
  const routes = [...cell.route.values()].map(judgeRoute);
  const level = worst(routes.map((j) => j.level));
  const those = routes.filter((j) => j.level === level);
  return { level, why: [...new Set(those.map((j) => j.why))].filter((w) => w !== '').join('; '), count: those.length };
}

export const isNoMember = (host) => host.status === 'gone';

/** What is wrong with a host's membership; empty: nothing. */
export function memberNote(host) {
  if (host.copyOf) return `ignored because it uses a copy of the data directory of the host at ${host.copyOf}`;
  const why = host.why ? `: ${host.why}` : '';
  if (isNoMember(host)) return `not a member of the cluster${why}`;
  if (!host.reachable) return `unreachable in the cluster${why}`;
  if (host.why) return `${host.state}${why}`;
  return host.status === 'Up' ? '' : host.status.toLowerCase();
}

/** One row of the picture: a host, with what lies between it and this host in each network. */
export function judgeHost(model, host, networks) {
  const isSelf = model.isSelf(host);
  const cells = new Map(networks.map((n) => [n.id, judgeCell(host.copyOf ? undefined : model.cell(host.hostId, n.id), n, isSelf)]));
  const note = memberNote(host);
  const level = isSelf ? 'here' : worst([...cells.values()].map((c) => c.level));
  return { key: host.key, host, isSelf, cells, note, level, isTrouble: LEVELS[level].rank >= LEVELS.doubt.rank || note !== '' };
}

/** Returns the `HOSTID/NETWORKID` keys of the cells in which none of the routes works. */
export const findCutCells = (model) =>
  [...model.cells.keys()].filter((key) => {
    const [hostId, networkId] = key.split('/');
    const network = model.network.get(networkId);
    const cell = model.cell(hostId, networkId);
    const verdict = network && judgeCell(cell, network, hostId === model.node?.hostId);
    return verdict?.level === 'cut' && verdict.count === cell.route.size;
  });

/** A host with one of these conditions may belong to a cluster whose other hosts it does not know yet. */
const DISCONNECTED_CODES = ['cluster', 'registry-missing'];

/**
 * @param node This host's state, or null until the page has received it.
 * @returns the picture's one sentence, and how many hosts there are of each level.
 */
export function headline(node, rows) {
  const counts = Object.fromEntries(Object.keys(LEVELS).map((l) => [l, 0]));
  for (const row of rows) counts[row.level]++;
  const others = rows.filter((r) => !r.isSelf);
  const advertising = counts.reached + counts.doubt + counts.cut;
  if (node === null) return { text: 'Connecting to ipvland.', counts };
  const name = node.host;
  if (others.length === 0) {
    const isDisconnected = node.conditions?.some((c) => DISCONNECTED_CODES.includes(c.code));
    return { text: isDisconnected ? `${name} is not connected to its cluster.` : `${name} is the only host.`, counts };
  }
  const down = nameUnreachable(others);
  if (advertising === 0) return { text: `${down}${others.length} other ${others.length === 1 ? 'host' : 'hosts'}; none advertises routes to ${name}.`, counts };
  const parts = [`${name} reaches ${counts.reached} of ${advertising} hosts that advertise routes`];
  if (counts.doubt) parts.push(`${counts.doubt} uncertain`);
  return { text: `${down}${parts.join('; ')}.`, counts };
}

/** Returns a sentence and a space that name the first unreachable hosts, or nothing if there are none. */
function nameUnreachable(rows) {
  const names = rows.filter((r) => r.level === 'cut' || !r.host.reachable).map((r) => r.host.host || r.host.address);
  if (names.length === 0) return '';
  const listed = names.length > 3 ? [...names.slice(0, 2), `${names.length - 2} others`] : names;
  return `${new Intl.ListFormat('en-GB').format(listed)} ${names.length === 1 ? 'is' : 'are'} unreachable. `;
}

/** Returns the mode to show. The API's field is l3 or l3s for a NAT network, which is not ipvlan. */
export const modeOf = (network) => (network.nat ? 'nat' : network.mode);

/** Returns the words that distinguish a network from an open, unencrypted one. */
export const protectionOf = (network) =>
  [{ closed: 'closed', audit: 'audited' }[network.policy], network.encrypted && 'encrypted'].filter(Boolean);
