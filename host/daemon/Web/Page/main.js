// Puts the parts together: the stream fills the model, each frame draws what has changed, the address bar says what is open.

import { get } from './api.js';
import { watchCertificates } from './certificates.js';
import { batched, byId, el, printable, setText } from './dom.js';
import { Detail } from './detail.js';
import { NOT_LOADED, watchDirectory } from './directory.js';
import { startTimeControl } from './history.js';
import { Lists } from './lists.js';
import { Model } from './model.js';
import { Networks } from './networks.js';
import { Picture } from './picture.js';
import { searchFor } from './search.js';
import { follow } from './stream.js';
import { startTheme } from './theme.js';

const SAY_MS = 4000;

/** What the picture is made of. */
const PICTURED = ['node', 'host', 'network', 'block', 'route'];

let model = new Model();
let directory = null;
let certificates = new Map();
let search = null;
let said = '';
let dirty = new Set();

const open = (path) => { location.hash = `#/${encodeURI(path)}`; };
const opened = () => decodeURI(location.hash.replace(/^#\/?/, ''));
const close = () => {
  const from = document.activeElement;
  history.pushState(null, '', location.pathname);
  detail.show('', model);
  if (!from || from === document.body || byId('detail').contains(from)) byId('reach').focus();
};

const picture = new Picture(open);
const networks = new Networks(open);
const lists = new Lists(open);
const detail = new Detail(close);
const filterPast = startTimeControl(byId('past-time'), byId('past-note'), byId('past'));

const draw = batched(() => {
  performance.mark('draw');
  const now = dirty;
  dirty = new Set();
  drawNode();
  model.directory = directory ?? NOT_LOADED;
  model.certificates = certificates;
  const isPictured = PICTURED.some((kind) => now.has(kind));
  if (isPictured) say(picture.draw(model, search));
  if (isPictured || now.has('endpoint')) networks.draw(model, search, now.has('endpoint'));
  lists.draw(model, search, now);
  detail.show(opened(), model);
  performance.measure('picture', 'draw');
});
const drawAll = () => {
  dirty = new Set([...PICTURED, 'endpoint', 'change']);
  draw();
};
picture.redraw = drawAll;
lists.redraw = draw;

function drawNode() {
  const { node } = model;
  document.title = node ? `${node.host}: ${node.state} – ipvland` : 'ipvland';
  setText(byId('node'), node?.host ?? '');
  byId('node-state').className = `badge is-${node?.state ?? 'unknown'}`;
  setText(byId('node-state'), node?.state ?? '');
  const errors = node?.problems ?? [];
  const warnings = (node?.conditions ?? []).filter((c) => c.severity === 'warning').map((c) => `Warning: ${c.text}; ${c.advice}`);
  const problems = [...errors, ...warnings];
  const count = (n, noun) => (n === 0 ? [] : [`${n}${n === 100 ? ' or more' : ''} ${noun}${n === 1 ? '' : 's'}`]);
  byId('problems').hidden = problems.length === 0;
  byId('problems').classList.toggle('only-warnings', errors.length === 0);
  setText(byId('problems-count'), [...count(errors.length, 'problem'), ...count(warnings.length, 'warning')].join(', '));
  setText(byId('problems-first'), problems[0] ?? '');
  const list = byId('problems-list');
  if (list.children.length !== problems.length || problems.some((p, i) => list.children[i].textContent !== printable(p))) list.replaceChildren(...problems.map((p) => el('li', {}, p)));
}

/** To those who do not see the picture: its sentence, when it has changed, and not more often than can be listened to. */
function say(text) {
  if (text === said || model.node === null) return;
  said = text;
  clearTimeout(say.timer);
  say.timer = setTimeout(() => setText(byId('live'), `${model.node?.state === 'ready' ? '' : `${model.node?.host} is ${model.node?.state}. `}${said}`), SAY_MS);
}

function setConnection(isLive) {
  document.body.classList.toggle('is-lost', !isLive);
  byId('connection').className = `badge ${isLive ? 'is-ready' : 'is-degraded'}`;
  setText(byId('connection'), isLive ? 'live' : `disconnected since ${new Date().toLocaleTimeString('en-GB')}`);
}

function startDirectory() {
  directory = NOT_LOADED;
  watchDirectory(model.node?.hostId ?? '', (latest) => {
    directory = latest;
    dirty.add('endpoint');
    draw();
  });
  watchCertificates((latest) => {
    certificates = latest;
    dirty.add('host');
    draw();
  });
}

follow('/v1/events?only=state', {
  live(whole) {
    model = whole;
    if (!document.body.classList.contains('is-drawn')) performance.mark('first');
    document.body.classList.add('is-drawn');
    byId('locked').hidden = true;
    setConnection(true);
    if (directory === null) startDirectory();
    drawAll();
  },
  changed(message, before) {
    dirty.add(message.kind);
    if (lists.note(message, before)) dirty.add('change');
    draw();
  },
  async lost() {
    if (!document.body.classList.contains('is-lost')) setConnection(false);
    const response = await get('/v1/version').catch(() => null);
    byId('locked').hidden = response?.status !== 401;
  },
});

byId('search').addEventListener('input', (event) => {
  search = searchFor(event.target.value);
  filterPast(search);
  drawAll();
});
addEventListener('hashchange', draw);
addEventListener('popstate', draw);
addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.ctrlKey || event.metaKey || /^(INPUT|SELECT|TEXTAREA)$/.test(event.target.tagName)) return;
  event.preventDefault();
  byId('search').focus();
});
addEventListener('resize', drawAll);

startTheme(byId('theme'), () => networks.repaint());
lists.show('endpoints');
