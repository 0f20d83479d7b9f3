// Connects the parts: the URL selects a view, the sources poll what that view needs, and each change redraws it.

import { Source } from './api.js';
import { drawConditions, drawLost, drawPast } from './banners.js';
import { drawChanges } from './changes.js';
import { drawConnections } from './connections.js';
import { drawContainers } from './containers.js';
import { drawDetail, getJournals } from './detail.js';
import { batched, byId, el, patch } from './dom.js';
import { drawHosts } from './hosts.js';
import { Journal } from './journal.js';
import { drawNetworks } from './networks.js';
import { drawState, loaded, notes } from './parts.js';
import { drawPolicy } from './policy.js';
import { getSelection, toHref, toQuery } from './selection.js';
import { startTheme } from './theme.js';

/** @import { Selection } from './selection.js' */
/** @import { Certificate, Child, Denials, Events, Flows, Traffic, View } from './types.js' */

const TABS = new Map([['', 'Overview'], ['networks', 'Networks'], ['policy', 'Policy'], ['changes', 'Changes']]);
const TYPING_PAUSE_MS = 150;

const search = /** @type {HTMLInputElement} */ (byId('search'));
const time = /** @type {HTMLInputElement} */ (byId('past-time'));
const journalBox = /** @type {HTMLDetailsElement} */ (byId('journal-box'));
const journal = new Journal(byId('journal'));
const redraw = batched(draw);

/** A stopped process keeps its connections open, so only a request with a short timeout detects it. */
const heartbeat = new Source(redraw, 2000, 5000);
const view = /** @type {Source<View>} */ (new Source(redraw, 2000));
const traffic = /** @type {Source<Traffic>} */ (new Source(redraw, 3000));
const flows = /** @type {Source<Flows>} */ (new Source(redraw, 10_000));
const denials = /** @type {Source<Denials>} */ (new Source(redraw, 5000));
const changes = /** @type {Source<Events>} */ (new Source(redraw, 3000));
const certificates = /** @type {Source<Certificate[]>} */ (new Source(redraw, 60_000));

let isMapVisible = false;
let lostAt = '';
let opened = '';
let typing = 0;

/** @type {Element|null} The element that had the focus before the details opened. */
let opener = null;

/** Polls only what is on the screen, because most sources query every host. */
function poll() {
  const selection = getSelection();
  const { tab, at, open, limit } = selection;
  const [isOverview, hasContainer] = [!at && !tab, !at && open.startsWith('container/')];

  /** @type {[Source<unknown>, string, boolean][]} */
  const sources = [
    [heartbeat, '/v1/version', true],
    [view, `/page/view?${toQuery(selection)}`, true],
    [traffic, '/v1/traffic', isOverview || hasContainer],
    [flows, '/v1/flows', (isOverview && isMapVisible) || hasContainer],
    [denials, '/v1/policy/denials', !at && tab === 'policy'],
    [changes, `/page/changes?${toQuery({ at, search: selection.search, limit })}`, tab === 'changes'],
    [certificates, '/v1/cluster/certificates', isOverview || open.startsWith('host/')],
  ];
  for (const [source, path, isNeeded] of sources) source.follow(isNeeded && !document.hidden ? path : null);
}

function draw() {
  const selection = getSelection();
  const { value } = view;
  drawHeader();
  patch(byId('headline'), value?.headline);
  patch(byId('tabs'), [...TABS].map(([tab, title]) =>
    el('a', { href: toHref({ tab, limit: '' }), 'aria-current': tab === selection.tab && 'page' }, title)));
  patch(byId('past'), selection.at && drawPast(value));
  patch(byId('list'), loaded(view, 'the cluster', (shown) => [notes(shown.notes), drawTab(shown, selection)]));
  const isOverview = value !== null && !value.at && !selection.at && !selection.tab;
  byId('connections').hidden = !isOverview || value.firstSteps.length > 0;
  byId('hosts').hidden = !isOverview;
  if (isOverview) {
    patch(byId('map'), loaded(flows, 'the connections', (report) => drawConnections(report, value, selection.search)));
    patch(byId('host-list'), drawHosts(value, certificates));
  }
  const isCurrent = selection.open !== '' && value?.open === selection.open;
  const journals = isCurrent ? getJournals(value) : [];
  patch(byId('detail-body'), isCurrent
    ? drawDetail(value, { traffic, flows, certificates })
    : el('p', { class: 'dim' }, view.error ? `Failed to load the details: ${view.error}` : 'Loading the details.'));
  journalBox.hidden = journals.length === 0;
  journal.show(journalBox.open ? journals : []);
}

function drawHeader() {
  const node = view.value?.node;
  lostAt = heartbeat.error && (lostAt || new Date().toLocaleTimeString('en-GB'));
  document.title = node ? `${node.host}: ${lostAt ? 'disconnected' : node.state} – ipvland` : 'ipvland';
  document.body.classList.toggle('is-lost', lostAt !== '');
  patch(byId('node'), node?.host);
  const level = node?.state === 'ready' ? 'good' : 'bad';
  patch(byId('node-state'), node && !lostAt && drawState({ text: node.state, level }));
  patch(byId('connection'), drawState(lostAt ? { text: `disconnected since ${lostAt}`, level: 'bad' }
    : heartbeat.value ? { text: 'live', level: 'good' } : { text: 'connecting', level: 'idle' }));
  patch(byId('alerts'), [el('div', {}, lostAt && drawLost(heartbeat.status)), node && drawConditions(node)]);
}

/**
 * @param {View} shown
 * @param {Selection} selection
 * @returns {Child}
 */
function drawTab(shown, selection) {
  switch (selection.tab) {
    case 'networks': return drawNetworks(shown);
    case 'policy': return drawPolicy(shown, denials, selection.search);
    case 'changes': return drawChanges(changes, selection.at !== '');
    default: return drawContainers(shown, traffic);
  }
}

/** Applies the URL to the controls, the details and the sources. */
function applySelection() {
  const selection = getSelection();
  const at = new Date(selection.at);
  const local = at.getTime() - at.getTimezoneOffset() * 60_000;
  if (search.value !== selection.search) search.value = selection.search;
  if (time.valueAsNumber !== local) time.valueAsNumber = local;
  const detail = byId('detail');
  if (selection.open !== opened) {
    if (!opened) opener = document.activeElement;
    opened = selection.open;
    detail.hidden = !opened;
    /** @type {HTMLElement|null} */ (opened ? detail : opener)?.focus({ preventScroll: true });
  }
  poll();
  redraw();
}

/**
 * Changes the URL without the browser's jump to the fragment.
 * @param {string} href
 * @param {boolean} [replaces] Whether Back skips the current view.
 */
function go(href, replaces = false) {
  clearTimeout(typing);
  history[replaces ? 'replaceState' : 'pushState'](null, '', href);
  applySelection();
}

const close = () => go(toHref({ open: '' }));

addEventListener('click', (event) => {
  const anchor = event.target instanceof Element ? event.target.closest('a[href^="#"]') : null;
  if (!anchor || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  const href = anchor.getAttribute('href') ?? '';
  if (anchor.hasAttribute('data-jump')) {
    byId(href.slice(1)).focus({ preventScroll: true });
    byId(href.slice(1)).scrollIntoView();
  } else {
    // The link was drawn before the last keys, if the user has only just typed them.
    const target = new URLSearchParams(href.slice(1));
    if ((target.get('search') ?? '') === getSelection().search) target.set('search', search.value);
    go(`#${toQuery(Object.fromEntries(target))}`);
  }
});
addEventListener('keydown', (event) => {
  if (event.target instanceof HTMLInputElement || event.ctrlKey || event.metaKey) return;
  if (event.key === 'Escape' && getSelection().open) close();
  if (event.key !== '/') return;
  event.preventDefault();
  search.focus();
});
search.addEventListener('input', () => {
  clearTimeout(typing);
  const refines = getSelection().search !== '' && search.value !== '';
  typing = window.setTimeout(() => go(toHref({ search: search.value, limit: '' }), refines), TYPING_PAUSE_MS);
});
time.addEventListener('change', () => {
  if (time.validity.badInput) return; // The user is still typing.
  const refines = getSelection().at !== '' && time.value !== '';
  go(toHref({ search: search.value, at: time.value && new Date(time.value).toISOString() }), refines);
});
byId('close').addEventListener('click', close);
journalBox.addEventListener('toggle', redraw);
addEventListener('popstate', applySelection);
document.addEventListener('visibilitychange', poll);
new IntersectionObserver((entries) => {
  isMapVisible = entries[entries.length - 1].isIntersecting;
  poll();
}, { rootMargin: '200px' }).observe(byId('connections'));

startTheme(byId('theme'));
applySelection();
