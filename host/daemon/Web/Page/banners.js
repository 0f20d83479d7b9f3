// Draws what stands above the lists: the connection to ipvland, its health conditions and the selected past time.

import { el } from './dom.js';
import { formatTime, link, plural } from './parts.js';

/** @import { Child, View } from './types.js' */

/** @type {Record<string, string>} */
const TABS_BY_SUBJECT = { container: '', network: 'networks', rule: 'policy' };

/**
 * @param {number} status The HTTP status of the last heartbeat.
 * @returns {Child}
 */
export const drawLost = (status) => el('p', { id: 'lost', class: 'banner is-bad', role: 'alert' }, status === 401
  ? ['This page needs a new link whenever ipvland starts. Run ', el('code', {}, 'ipvlanctl page'),
    ' as root on its host, and open the link that it prints.']
  : 'ipvland does not respond, so this page may be outdated. It reconnects automatically.');

/**
 * @param {View['node']} node
 * @returns {Child}
 */
export function drawConditions({ conditions }) {
  const errors = conditions.filter((c) => c.severity === 'error').length;
  const counts = Object.entries({ problem: errors, warning: conditions.length - errors }).filter(([, count]) => count > 0);
  return conditions.length > 0 && el('details', { id: 'problems', class: `banner ${errors > 0 ? 'is-bad' : 'is-warning'}` },
    el('summary', {}, el('b', {}, counts.map(([noun, count]) => plural(count, noun)).join(', ')), ' ',
      el('span', {}, conditions[0].text)),
    el('ul', { tabindex: 0, 'aria-label': 'Problems' },
      conditions.map((c) => el('li', {}, c.text, el('div', { class: 'dim' }, c.advice)))));
}

/**
 * @param {View|null} view Null if the time could not be loaded.
 * @returns {Child}
 */
export function drawPast(view) {
  const counts = view?.since.map(({ subject, kind, count }, index) =>
    [index > 0 && ', ', link({ tab: TABS_BY_SUBJECT[subject], search: kind }, `${plural(count, subject)} ${kind}`)]);
  return el('p', { class: 'banner is-past' },
    view?.at && el('span', {}, el('b', {}, `Showing ${formatTime(view.at)}.`),
      ' Since then: ', counts?.length ? counts : 'no differences', '.'),
    link({ at: '' }, 'Back to now'));
}
