// Lists the policy rules, and the recent denials with the rule that would allow each.

import { el } from './dom.js';
import { aside, codes, command, drawChange, drawState, formatCount, formatTime, loaded, notes, table } from './parts.js';

/** @import { Source } from './api.js' */
/** @import { Child, Denial, Denials, View } from './types.js' */

const MAX_DENIALS = 200;

/**
 * Quotes a word for the shell, because a selector can contain any label.
 * @param {string} word
 */
const quote = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** @param {Denial} denial */
const drawVerdict = ({ verdict, last }) =>
  drawState({ text: verdict, level: verdict === 'denied' ? 'bad' : 'warning', reason: formatTime(last) });

/** @param {Denial} denial */
function drawRemedy({ from, to = '', port = '', as, allowed, unsafe, note }) {
  if (allowed) return 'allowed by now';
  const words = as ? [from, '--as', as] : [from, to, port];
  return [unsafe ? 'none' : command(`ipvlanctl policy allow ${words.map(quote).join(' ')}`), aside(note)];
}

/**
 * @param {Denials} report
 * @param {string} search
 * @returns {Child}
 */
function drawDenials({ denials, sources, gaps }, search) {
  const words = search.toLowerCase().split(' ');
  const rows = [...denials, ...sources]
    .filter((denial) => words.every((word) => Object.values(denial).join(' ').toLowerCase().includes(word)));
  const omitted = rows.length - MAX_DENIALS;
  return [
    table([
      ['From', (d) => d.from, 'name'],
      ['To', (d) => (d.as ? `sends as ${d.as}` : [d.to, ' ', codes([d.port ?? ''])]), 'labelled'],
      ['Verdict', drawVerdict, 'status'],
      ['Packets', (d) => formatCount(d.packets), 'labelled number'],
      ['Suggested rule', drawRemedy, 'line'],
    ], { rows: rows.slice(0, MAX_DENIALS) }, 'No denied connection matches.'),
    notes([omitted > 0 && `${omitted} older ones are not listed. Search to find them.`, ...gaps]),
  ];
}

/**
 * @param {View} view
 * @param {Source<Denials>} denials
 * @param {string} search
 * @returns {Child}
 */
export const drawPolicy = (view, denials, search) => [
  !view.at && el('section', { id: 'denials' }, el('h2', {}, 'Denied connections'),
    loaded(denials, 'the denials', (report) => drawDenials(report, search))),
  el('section', { id: 'rules' }, el('h2', {}, 'Rules'), table([
    ['From', ({ rule, change }) => [rule.from, drawChange(change)], 'name'],
    ['To', ({ rule }) => rule.to || `may send as ${rule.as}`, 'labelled'],
    ['Port', ({ rule }) => rule.port && codes([rule.port])],
    ['Note', ({ rule }) => rule.note, 'line'],
  ], view.rules, 'No policy rule matches.')),
];
