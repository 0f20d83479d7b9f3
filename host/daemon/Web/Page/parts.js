// The elements and formats that all views share.

import { el } from './dom.js';
import { toHref } from './selection.js';

/** @import { Source } from './api.js' */
/** @import { Selection } from './selection.js' */
/** @import { Change, Child, State } from './types.js' */
/**
 * A column's title, its content and its CSS classes. On a phone, `line` starts a line and `labelled` shows the title.
 * @template T
 * @typedef {[string, (row: T) => Child, string?]} Column
 */

const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** The same as in PageApi.cs. */
const MAX_LIMIT = 2000;

/** @param {number} count */
export const formatCount = (count) => count.toLocaleString('en');

/**
 * @param {number} count
 * @param {string} noun
 */
export const plural = (count, noun) => `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;

/** @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log10(Math.max(1, bytes * 1.0005)) / 3), BYTE_UNITS.length - 1);
  return `${Number((bytes / 1000 ** power).toPrecision(3))} ${BYTE_UNITS[power]}`;
}

/** @param {string} time */
export const formatTime = (time) => new Date(time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

/**
 * @param {Partial<Selection>} changes
 * @param {Child} content
 */
export const link = (changes, content) => el('a', { href: toHref(changes) }, content);

/** @param {Child} content */
export const aside = (content) => (content ? el('div', { class: 'dim small' }, content) : null);

/** @param {string[]} values */
export const codes = (values) => values.map((value) => el('code', { class: 'value' }, value));

/** @param {string} text */
export const command = (text) => el('code', { class: 'command' }, text);

/** @param {string} text */
export const empty = (text) => el('p', { class: 'empty' }, text);

/** @param {(string|false)[]} texts */
export const notes = (texts) => el('div', {}, texts.map((text) => text && el('p', { class: 'note' }, text)));

/** @param {State} state */
export const drawState = ({ text, level, reason }) => [
  el('span', { class: `state is-${level}` }, el('i', { 'aria-hidden': 'true' }), text),
  aside(reason),
];

/** @param {Change} change */
export const drawChange = (change) =>
  change && [' ', el('span', { class: `badge is-${change.kind}` }, `${change.kind} since`), aside(change.text)];

/**
 * Returns a link that lengthens the lists, or null if this one is complete.
 * @param {number} shown
 * @param {number} total
 */
export const more = (shown, total) =>
  total > shown && el('p', { class: 'more' }, `Showing ${formatCount(shown)} of ${formatCount(total)}. `,
    shown < MAX_LIMIT ? link({ limit: String(shown * 5) }, 'Show more') : 'Search to find the others.');

/**
 * Draws a source's reply. A request that is pending or has failed says so, and never looks like an empty result.
 * @template T
 * @param {Source<T>} source
 * @param {string} subject
 * @param {(value: T) => Child} draw
 * @returns {Child}
 */
export const loaded = ({ value, error }, subject, draw) => [
  el('div', {}, error && el('p', { class: 'note is-failure', role: 'alert' },
    `Failed to ${value ? 'refresh' : 'load'} ${subject}: ${error}`)),
  value ? draw(value) : !error && el('p', { class: 'dim' }, `Loading ${subject}.`),
];

/**
 * @template T
 * @param {Column<T>[]} columns
 * @param {{title?: Child, rows: T[]}[]} groups
 */
export function groupedTable(columns, groups) {
  const drawRow = (/** @type {T} */ row) => el('tr', { class: 'row' }, columns.map(([title, draw, classes], index) =>
    el(index === 0 ? 'th' : 'td', { scope: index === 0 && 'row', class: classes, 'data-label': title }, draw(row))));
  return el('table', { class: 'list' },
    el('thead', {}, el('tr', {}, columns.map(([title, , classes]) => el('th', { scope: 'col', class: classes }, title)))),
    groups.map(({ title, rows }) => el('tbody', {},
      title ? el('tr', { class: 'group' }, el('th', { scope: 'rowgroup', colspan: columns.length }, title)) : null,
      rows.map(drawRow))));
}

/**
 * @template T
 * @param {Column<T>[]} columns
 * @param {{rows: T[], total?: number}} list
 * @param {string} ifEmpty
 * @returns {Child}
 */
export const table = (columns, { rows, total = rows.length }, ifEmpty) =>
  rows.length === 0 ? empty(ifEmpty) : [groupedTable(columns, [{ rows }]), more(rows.length, total)];

/**
 * Lists names and values, and omits the empty values.
 * @param {Record<string, Child>} values
 */
export const facts = (values) =>
  el('dl', { class: 'facts' }, Object.entries(values)
    .filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value))
    .map(([name, value]) => el('div', {}, el('dt', {}, name), el('dd', {}, value))));
