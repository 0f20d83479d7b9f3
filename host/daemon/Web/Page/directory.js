// Polls the data that the event stream does not carry: other hosts' endpoints, and the networks' definitions.

import { get } from './api.js';

/** @typedef {import('./usage.js').Definition} Definition */
/**
 * @typedef {object} Endpoint
 * @property {string} id
 * @property {string} name
 * @property {string} network
 * @property {string} hostId
 * @property {string} [displayName]
 * @property {string} [networkDisplayName]
 * @property {boolean} stale
 */
/** @typedef {{name: string, state: string, reason: string}} Host */
/**
 * @typedef {object} Directory
 * @property {Map<string, Endpoint>} endpoints The endpoints of other hosts, keyed by `HOSTID.ID`.
 * @property {Map<string, Definition>} definitions The networks by their own names.
 * @property {string[]} gaps Sentences that explain which endpoints are missing or outdated.
 * @property {boolean} isComplete Whether every host's endpoints are listed.
 */

const PATHS = ['/v1/directory/endpoints', '/v1/directory/hosts', '/v1/definitions'];
const MIN_INTERVAL_MS = 2000;
const TIMEOUT_MS = 30_000;

/** Waiting this many times as long as a poll took limits the load that a large cluster's page puts on its host. */
const DELAY_FACTOR = 10;

/** @type {Directory} */
export const NOT_LOADED = { endpoints: new Map(), definitions: new Map(), gaps: ['loading the endpoints of other hosts.'], isComplete: false };

/**
 * Replaces the names in a network, endpoint, block or route with those that its container runtime shows.
 * @template {{name: string, network?: string, displayName?: string, networkDisplayName?: string}} T
 * @param {T} item
 * @returns {T & {ownName: string, ownNetwork: string|undefined}}
 */
export const withDisplayNames = (item) =>
  ({ ...item, name: item.displayName || item.name, ownName: item.name, network: item.networkDisplayName || item.network, ownNetwork: item.network });

/**
 * Calls `onChange` whenever the directory differs from the previous poll. A hidden page does not poll.
 * @param {string} ownId This host's ID. Its endpoints are omitted, because the event stream has them sooner.
 * @param {(directory: Directory) => void} onChange
 * @returns {Promise<never>}
 */
export async function watchDirectory(ownId, onChange) {
  let directory = NOT_LOADED;
  /** @type {string[]} */
  let previous = [];
  let previousDuration = 0;
  for (;;) {
    const started = performance.now();
    const texts = await Promise.all(PATHS.map(read)).catch(() => null);
    if (texts === null) {
      previous = [];
      onChange((directory = markStale(directory)));
    } else if (texts.some((text, index) => text !== previous[index])) {
      previous = texts;
      onChange((directory = parse(texts, ownId)));
    }
    // One slow poll, as during page load, says nothing about the cost of the next.
    const duration = texts === null ? 0 : performance.now() - started;
    await sleep(Math.max(MIN_INTERVAL_MS, Math.min(duration, previousDuration) * DELAY_FACTOR));
    previousDuration = duration;
    if (document.hidden) await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
  }
}

/** @param {number} milliseconds */
const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/**
 * @param {string} path
 * @returns {Promise<string>}
 */
async function read(path) {
  const response = await get(path, AbortSignal.timeout(TIMEOUT_MS));
  if (!response.ok) throw new Error(`GET ${path} returned ${response.status}`);
  return response.text();
}

/**
 * @param {string[]} texts The responses, in the order of PATHS.
 * @param {string} ownId
 * @returns {Directory}
 */
function parse(texts, ownId) {
  /** @type {[Endpoint[], (Host & {id: string})[], (Definition & {name: string})[]]} */
  const [endpoints, hosts, definitions] = [JSON.parse(texts[0]), JSON.parse(texts[1]), JSON.parse(texts[2])];
  const affected = hosts.filter((host) => host.id !== ownId && host.state !== 'current');
  return {
    endpoints: new Map(endpoints.filter((e) => e.hostId !== ownId).map((e) => [`${e.hostId}.${e.id}`, withDisplayNames(e)])),
    definitions: new Map(definitions.map((definition) => [definition.name, definition])),
    gaps: affected.map((host) => host.reason),
    isComplete: affected.every((host) => host.state !== 'missing'),
  };
}

/**
 * @param {Directory} directory
 * @returns {Directory}
 */
const markStale = (directory) => ({
  ...directory,
  endpoints: new Map([...directory.endpoints].map(([key, endpoint]) => [key, { ...endpoint, stale: true }])),
  gaps: ['ipvland did not return the endpoints of other hosts, so they may be missing or outdated.'],
});
