// Lists the policy rules and recent denials. They are read only while shown, because denials involve every host.

import { get } from './api.js';
import { getConnections } from './connections.js';

/** @typedef {{from: string, to: string, port: string, as: string, rule: string, note: string}} Rule */
/**
 * @typedef {object} Denial
 * @property {string} verdict
 * @property {string} from
 * @property {string} to
 * @property {string} port
 * @property {string} source
 * @property {string} destination
 * @property {number} packets
 * @property {string} last
 * @property {boolean} allowed
 * @property {string} note
 * @property {boolean} unsafe
 */
/** @typedef {{verdict: string, from: string, as: string, packets: number, last: string}} SourceDenial */
/** @typedef {{rows: {key: string}[], notes: string[]}} Listing */
/** @typedef {{paths: string[], parse: (...bodies: never[]) => Listing}} PolledList */

const RULES = '/v1/policy/rules';
const DENIALS = '/v1/policy/denials';
const INTERVAL_MS = 5000;
const TIMEOUT_MS = 30_000;

/**
 * @param {string} title
 * @param {string} width
 * @param {(row: Rule & Denial) => string} getText
 */
const column = (title, width, getText) =>
  ({ title, width, isLabelled: true, cell: (/** @type {Rule & Denial} */ row) => ({ text: getText(row) }) });

export const POLICY_LISTS = {
  rules: {
    title: 'Rules',
    empty: 'No policy rule matches.',
    paths: [RULES],
    columns: [
      column('From', '1fr', (r) => r.from),
      column('To', '1fr', (r) => r.to || `may send as ${r.as}`),
      column('Port', '0.6fr', (r) => r.port),
      column('Note', '2fr', (r) => r.note),
    ],
    /** @type {(rules: Rule[]) => Listing} */
    parse: (rules) => ({ rows: rules.map((r) => ({ ...r, key: r.rule })), notes: [] }),
  },
  denials: {
    title: 'Denied',
    empty: 'No denied connection matches.',
    paths: [DENIALS],
    columns: [
      column('From', '1fr', (d) => d.from),
      column('To', '1fr', (d) => d.to),
      column('Port', '0.6fr', (d) => d.port),
      column('Verdict', '1fr', (d) => (d.allowed ? `${d.verdict}, now allowed` : d.verdict)),
      column('Packets', '0.5fr', (d) => String(d.packets)),
      column('Last', '0.6fr', (d) => new Date(d.last).toLocaleTimeString('en-GB')),
    ],
    /** @type {(report: {denials: Denial[], sources: SourceDenial[], gaps: string[]}) => Listing} */
    parse: (report) => ({
      rows: [
        ...report.denials,
        ...report.sources.map((s) => ({ ...s, to: `sends as ${s.as}`, port: '', source: s.as, destination: '' })),
      ].map((d) => ({ ...d, key: `${d.verdict} ${d.from} ${d.to} ${d.source} ${d.destination} ${d.port}` })),
      notes: report.gaps,
    }),
  },
  connections: {
    title: 'Connection map',
    empty: '',
    paths: [RULES, DENIALS],
    columns: [],
    /** @type {(rules: Rule[], report: {denials: Denial[], gaps: string[]}) => Listing} */
    parse: (rules, report) => ({ rows: getConnections(rules, report.denials), notes: report.gaps }),
  },
};

/**
 * Polls a list until the signal aborts. A hidden page does not poll.
 * @param {PolledList} list
 * @param {AbortSignal} signal
 * @param {(listing: Listing) => void} onRead
 */
export async function pollList(list, signal, onRead) {
  while (!signal.aborted) {
    const listing = document.hidden ? null : await read(list);
    if (listing !== null && !signal.aborted) onRead(listing);
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
  }
}

/**
 * @param {PolledList} list
 * @returns {Promise<Listing>}
 */
async function read(list) {
  const bodies = await Promise.all(list.paths.map(async (path) => {
    const response = await get(path, AbortSignal.timeout(TIMEOUT_MS)).catch(() => null);
    return response?.ok ? response.json().catch(() => null) : null;
  }));
  if (bodies.includes(null)) return { rows: [], notes: ['ipvland did not return this list.'] };
  return list.parse(.../** @type {never[]} */ (bodies));
}
