// The journal of one thing, and a way back in time: its state as at any of its events, and what that event changed.

import { get } from './api.js';
import { batched, el, patch } from './dom.js';

const PAGE = 200;
const MAX_VALUES = 2000;
const SOON_MS = 400;
const FAILED = 'Failed to load the journal.';

export class Journal {
  #ids = [];
  #id = null;
  #first = 0;
  #last = 0;
  #at = 0;
  #asked = 0;
  #timer = 0;

  constructor(root) {
    this.choice = el('div', { class: 'chips' });
    this.note = el('p', { class: 'dim' });
    this.slider = el('input', { type: 'range', min: 0, id: 'at', 'aria-describedby': 'at-what', on: { input: batched(() => this.go(Number(this.slider.value))) } });
    this.what = el('p', { id: 'at-what' });
    this.where = el('p', { class: 'dim small' });
    this.events = el('ol', { class: 'events' });
    this.state = el('tbody');
    const step = (label, by) => el('button', { type: 'button', 'aria-label': label, on: { click: () => this.go(this.#at + by) } }, by < 0 ? '◀' : '▶');
    this.travel = el('div', { hidden: true },
      el('div', { class: 'travel' }, step('Previous event', -1), el('label', { for: 'at', class: 'unseen' }, 'State after event'), this.slider, step('Next event', 1),
        el('button', { type: 'button', on: { click: () => this.go(this.#last) } }, 'Now')),
      this.what, this.where,
      el('table', { class: 'state' }, el('caption', {}, 'State after this event, with changes marked'), el('thead', {}, el('tr', {}, el('th', { scope: 'col' }, 'Field'), el('th', { scope: 'col' }, 'Value'), el('th', { scope: 'col' }, 'Before'))), this.state),
      el('h3', {}, 'Events'), this.events);
    root.append(this.choice, this.note, this.travel);
  }

  /** @param ids persistence ids; those are shown that this host's journal has. */
  show(ids) {
    if (ids.join() === this.#ids.join() && ids.length > 0) {
      if (this.#at === this.#last) this.#refreshSoon();
      return;
    }
    this.#ids = ids;
    this.#id = null;
    this.travel.hidden = true;
    this.choice.replaceChildren();
    patch(this.note, '');
    if (ids.length > 0) this.#find(ids);
  }

  /** To the state after the first `at` events. */
  async go(at) {
    this.#at = Math.max(this.#first, Math.min(at, this.#last));
    this.slider.value = this.#at;
    const turn = ++this.#asked;
    const [now, before, events] = await Promise.all([
      this.#get(`/state?at=${this.#at}`), this.#at > this.#first ? this.#get(`/state?at=${this.#at - 1}`) : null, this.#get(`?from=${Math.max(1, this.#at - PAGE / 2)}&limit=${PAGE}`)]);
    const range = now ?? (await this.#get('/state'));
    if (turn !== this.#asked) return; // a later question is on its way
    if (!range || [now, before, events].includes(undefined)) {
      patch(this.note, FAILED);
      return;
    }
    this.#first = range.first;
    this.slider.min = range.first;
    patch(this.note, range.first > 0 ? `Events before ${range.first} were deleted by journal compaction.` : '');
    if (!now) {
      this.#setLast(range.last);
      if (this.#at < range.first) await this.go(range.first);
      return;
    }
    const state = (answer) => (answer && answer.sequenceNr > 0 ? flat(answer.state) : new Map());
    this.#drawState(state(now), state(before));
    this.#drawEvents(events ?? []);
  }

  async #find(ids) {
    const turn = ++this.#asked;
    const replies = await Promise.all(ids.map(async (id) => ({ id, state: await ask(id, '/state') })));
    const found = replies.filter((f) => f.state);
    if (turn !== this.#asked) return;
    if (replies.some((f) => f.state === undefined)) {
      patch(this.note, FAILED);
      this.#ids = []; // The next call of show() retries.
      return;
    }
    if (found.length === 0) {
      patch(this.note, 'This host\'s journal has no events for this item.');
      return;
    }
    this.choice.replaceChildren(...found.map((f) => el('button', { type: 'button', class: 'chip', 'data-id': f.id, title: f.id, on: { click: () => this.#open(f.id, f.state.last) } }, nameOf(f.id))));
    this.travel.hidden = false;
    await this.#open(found[0].id, found[0].state.last);
  }

  #open(id, last) {
    this.#id = id;
    this.#first = 0;
    this.slider.min = 0;
    this.where.replaceChildren('ipvlanctl journal show ', el('code', {}, id));
    for (const chip of this.choice.children) chip.setAttribute('aria-pressed', String(chip.dataset.id === id));
    this.#setLast(last);
    return this.go(last);
  }

  #setLast(last) {
    this.#last = last;
    this.slider.max = last;
  }

  #refreshSoon() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(async () => {
      const id = this.#id;
      const now = id && (await ask(id, '/state'));
      if (!now || id !== this.#id || now.last === this.#last) return;
      const wasLast = this.#at === this.#last;
      this.#setLast(now.last);
      if (wasLast) await this.go(now.last);
    }, SOON_MS);
  }

  #get(rest) {
    return ask(this.#id, rest);
  }

  #drawState(now, before) {
    const names = [...new Set([...now.keys(), ...before.keys()])].sort();
    this.state.replaceChildren(...names.slice(0, MAX_VALUES).map((name) => {
      const [value, was] = [now.get(name), before.get(name)];
      const isChanged = this.#at > this.#first && value !== was;
      return el('tr', { class: isChanged ? 'is-changed' : '' }, el('th', { scope: 'row' }, isChanged ? el('span', { class: 'mark', title: 'changed by this event' }, '● ', el('span', { class: 'unseen' }, 'changed: ')) : null, breakable(name)),
        el('td', {}, value === undefined ? el('span', { class: 'dim' }, 'removed') : value), el('td', { class: 'dim' }, isChanged ? (was ?? 'not set') : ''));
    }), ...(names.length > MAX_VALUES ? [el('tr', {}, el('td', { colspan: 3 }, `and ${names.length - MAX_VALUES} more: ipvlanctl journal replay ${this.#id}`))] : []));
    if (names.length === 0) this.state.replaceChildren(el('tr', {}, el('td', { colspan: 3, class: 'dim' }, 'No state yet.')));
  }

  #drawEvents(events) {
    const current = events.find((e) => e.sequenceNr === this.#at);
    patch(this.what, `After event ${this.#at} of ${this.#last}${current ? `: ${current.name}, ${when(current.at)} — ${current.text}` : this.#at === 0 ? ': initial state' : ''}`);
    this.slider.setAttribute('aria-valuetext', `${this.#at} of ${this.#last}${current ? `, ${current.name}` : ''}`);
    this.events.replaceChildren(...events.toReversed().map((e) => el('li', {},
      el('button', { type: 'button', 'aria-current': e.sequenceNr === this.#at ? 'step' : null, on: { click: () => this.go(e.sequenceNr) } },
        el('b', {}, `${e.sequenceNr} ${e.name}`), el('span', { class: 'dim' }, ` ${when(e.at)}`), el('span', { class: 'event-text' }, e.text), e.askedBy === 'ipvland' ? null : el('span', { class: 'dim' }, `requested by ${e.askedBy}`)))));
  }
}

function nameOf(id) {
  if (id.startsWith('endpoint-')) return 'endpoint';
  if (id.startsWith('network-')) return 'in the registry';
  return id.includes('-network-') ? 'on this host' : id;
}

/** A path may break behind its dots. */
const breakable = (path) => path.split(/(?<=\.)/).flatMap((part) => [part, el('wbr')]);

const when = (at) => new Date(at).toISOString().replace('T', ' ');

/** @returns null if this host's journal has no such item, or undefined if the request failed. */
async function ask(id, rest) {
  try {
    const answer = await get(`/v1/journal/${encodeURIComponent(id)}${rest}`);
    return answer.ok ? await answer.json() : answer.status === 401 || answer.status >= 500 ? undefined : null;
  } catch {
    return undefined;
  }
}

/** An object as paths and texts. */
function flat(value, path = '', all = new Map()) {
  if (value !== null && typeof value === 'object') {
    for (const [name, part] of Object.entries(value)) flat(part, path === '' ? name : `${path}.${name}`, all);
  } else if (value !== null && value !== '') {
    all.set(path, String(value));
  }
  return all;
}
