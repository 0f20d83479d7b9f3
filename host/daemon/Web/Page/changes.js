// Lists the recent changes on all hosts, from their journals.

import { el } from './dom.js';
import { aside, formatTime, link, loaded, notes, table } from './parts.js';

/** @import { Source } from './api.js' */
/** @import { Child, Events } from './types.js' */

/** @param {string} subject */
const drawSubject = (subject) => subject && [link({ tab: '', search: subject }, subject), ' '];

/**
 * @param {Source<Events>} changes
 * @param {boolean} isPast Whether they start at the selected time.
 * @returns {Child}
 */
export const drawChanges = (changes, isPast) =>
  el('section', { id: 'changes' }, el('h2', {}, isPast ? 'Changes since that time' : 'Changes in the last hour'),
    loaded(changes, 'the changes', ({ events, gaps }) => [
      table([
        ['Change', (e) => [drawSubject(e.subject), e.action, aside(e.text)], 'name wide'],
        ['Time', (e) => formatTime(e.at), 'time'],
        ['Host', (e) => e.host, 'labelled host'],
        ['Requested by', (e) => e.caller, 'labelled'],
      ], events, 'No change matches.'),
      notes(gaps),
    ]));
