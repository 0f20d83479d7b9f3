// The time control: lists the networks, endpoints and rules of the whole cluster at a past time.

import { get } from './api.js';
import { el, setText } from './dom.js';
import { withDisplayNames } from './directory.js';
import { Grid } from './grid.js';
import { modeOf } from './reach.js';

/**
 * @typedef {object} Row
 * @property {string} id
 * @property {string} name
 * @property {string} host
 * @property {string} network
 * @property {string} mode
 * @property {boolean} nat
 * @property {string[]} subnets
 * @property {string[]} addresses
 * @property {number} endpoints
 * @property {string} state
 * @property {string} from
 * @property {string} to
 * @property {string} as
 * @property {string} port
 * @property {string} rule
 * @property {string} change
 * @property {boolean} stale
 */
/** @typedef {{networks: Row[], endpoints: Row[], rules: Row[], revisions: Record<string, number>, gaps: {text: string}[]}} PastState */
/** @typedef {{matches: (kind: string, value: Row) => boolean}|null} Search */

const TIMEOUT_MS = 30_000;

/**
 * @param {string} title
 * @param {(row: Row) => string} getText
 */
const column = (title, getText) => ({ title, width: '1fr', cell: (/** @type {Row} */ row) => ({ text: getText(row) }) });

/** @type {{key: 'networks'|'endpoints'|'rules', title: string, kind: string, columns: object[]}[]} */
const LISTS = [
  {
    key: 'networks',
    title: 'Networks',
    kind: 'network',
    columns: [
      column('Network', (n) => n.name),
      column('Mode', modeOf),
      column('Subnets', (n) => n.subnets.join(', ')),
      column('Endpoints', (n) => String(n.endpoints)),
    ],
  },
  {
    key: 'endpoints',
    title: 'Endpoints',
    kind: 'endpoint',
    columns: [
      column('Endpoint', (e) => e.name || e.id.slice(0, 12)),
      column('Host', (e) => e.host),
      column('Network', (e) => e.network),
      column('Addresses', (e) => e.addresses.join(', ')),
      column('State', (e) => (e.stale ? 'last known' : e.state)),
    ],
  },
  {
    key: 'rules',
    title: 'Rules',
    kind: 'policy',
    columns: [column('From', (r) => r.from), column('To', (r) => r.to || `may send as ${r.as}`), column('Port', (r) => r.port)],
  },
];

/**
 * Connects the time control to its lists.
 * @param {HTMLInputElement} input
 * @param {HTMLElement} note
 * @param {HTMLElement} container
 * @returns {(search: Search) => void} Filters the lists.
 */
export function startTimeControl(input, note, container) {
  const grids = LISTS.map(({ key, title, columns }) => {
    const root = el('div', { id: `past-${key}` });
    container.append(el('h3', {}, title), root);
    const grid = new Grid(root, { label: `${title} at the chosen time`, empty: 'None.', stacks: true });
    grid.setColumns([...columns, column('Since then', (row) => row.change)]);
    return grid;
  });
  /** @type {PastState|null} */
  let state = null;
  /** @type {Search} */
  let search = null;

  function draw() {
    container.hidden = state === null;
    for (const [i, { key, kind }] of LISTS.entries()) {
      const rows = (state?.[key] ?? []).map((row) => ({ ...withDisplayNames(row), key: getKey(row) }));
      grids[i].setRows(rows.filter((row) => search?.matches(kind, /** @type {Row} */ (row)) ?? true));
    }
  }

  input.addEventListener('change', async () => {
    const chosen = input.value;
    state = null;
    setText(note, chosen && 'Replaying the journals.');
    draw();
    if (!chosen) return;
    const [result, present] = await Promise.all([replay(new Date(chosen)), replay('now')]);
    if (input.value !== chosen) return;
    state = result.state && compare(result.state, present.state);
    setText(note, result.notes.map((text) => text[0].toUpperCase() + text.slice(1)).join(' '));
    draw();
  });
  return (latest) => {
    search = latest;
    draw();
  };
}

/** @param {Row} row */
const getKey = (row) => row.rule ?? `${row.host}.${row.id}`;

/**
 * Marks the rows that have been removed or changed since, and appends those that have been added.
 * @param {PastState} past
 * @param {PastState|null} present
 * @returns {PastState}
 */
function compare(past, present) {
  const describe = (/** @type {PastState} */ state, /** @type {Row} */ row) => JSON.stringify([state.revisions[row.id], row.addresses, row.state]);
  const mark = (/** @type {'networks'|'endpoints'|'rules'} */ list) => {
    if (!present) return past[list].map((row) => ({ ...row, change: 'unknown' }));
    const now = new Map(present[list].map((row) => [getKey(row), row]));
    const rows = past[list].map((row) => {
      const later = now.get(getKey(row));
      now.delete(getKey(row));
      return { ...row, change: !later ? 'removed' : describe(past, row) === describe(present, later) ? '' : 'changed' };
    });
    return [...rows, ...[...now.values()].map((row) => ({ ...row, change: 'added' }))];
  };
  return { ...past, networks: mark('networks'), endpoints: mark('endpoints'), rules: mark('rules') };
}

/**
 * @param {Date|'now'} time
 * @returns {Promise<{state: PastState|null, notes: string[]}>}
 */
async function replay(time) {
  if (time !== 'now' && Number.isNaN(time.getTime())) return { state: null, notes: ['invalid time.'] };
  const path = `/v1/history/state?at=${time === 'now' ? time : encodeURIComponent(time.toISOString())}`;
  const response = await get(path, AbortSignal.timeout(TIMEOUT_MS)).catch(() => null);
  const body = await response?.json().catch(() => null);
  if (!response?.ok || !body) return { state: null, notes: [body?.detail ?? 'this host did not reply.'] };
  const state = /** @type {PastState} */ (body);
  return { state, notes: state.gaps.map((gap) => gap.text) };
}
