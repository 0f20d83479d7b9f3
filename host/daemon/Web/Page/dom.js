// Builds the page's elements. Data becomes text nodes and attributes here, and never markup.

/** @import { Child } from './types.js' */

/** Control characters, with which a name could reverse the direction of the rest of its line. */
const CONTROLS = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029\u206a-\u206f]/gu;

const SVG_TAGS = ['svg', 'path'];

/**
 * Replaces control characters, as ipvlanctl's tables do.
 * @param {string} text
 */
const printable = (text) => text.replace(CONTROLS, '?');

/**
 * Flattens the children, and omits those that are null, undefined or false.
 * @param {Child} child
 * @returns {Node[]}
 */
function toNodes(child) {
  if (Array.isArray(child)) return child.flatMap(toNodes);
  if (child === null || child === undefined || child === false) return [];
  return [child instanceof Node ? child : new Text(printable(String(child)))];
}

/**
 * Creates an element.
 * @param {string} tag
 * @param {Record<string, unknown>} [properties] The attributes, and under `on` the event listeners by name. An attribute
 *   that is null, undefined or false is omitted.
 * @param {Child[]} children
 * @returns {Element}
 */
export function el(tag, properties = {}, ...children) {
  const element = SVG_TAGS.includes(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (name === 'on') {
      for (const [event, listener] of Object.entries(value ?? {})) element.addEventListener(event, listener);
    } else if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? '' : printable(String(value)));
    }
  }
  element.append(...toNodes(children));
  return element;
}

/**
 * Gives an element new content, but changes only the nodes that differ. The focus, the selection, the scroll position
 * and open `details` therefore survive an update. Listeners are not transferred.
 * @param {Element} parent
 * @param {Child} content
 */
export function patch(parent, content) {
  const nodes = toNodes(content);
  const existing = [...parent.childNodes];
  for (const [index, next] of nodes.entries()) {
    const current = existing[index];
    if (!current) {
      parent.append(next);
    } else if (current instanceof Element && next instanceof Element && current.tagName === next.tagName) {
      if (!current.isEqualNode(next)) update(current, next);
    } else if (!current.isEqualNode(next)) {
      current.replaceWith(next);
    }
  }
  for (const surplus of existing.slice(nodes.length)) surplus.remove();
}

/**
 * @param {Element} current
 * @param {Element} next
 */
function update(current, next) {
  for (const name of current.getAttributeNames()) {
    if (name !== 'open' && !next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  patch(current, [...next.childNodes]);
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Returns a function that calls `action` once in the next frame, however often it is called.
 * @param {() => void} action
 * @returns {() => void}
 */
export function batched(action) {
  let isPending = false;
  return () => {
    if (isPending) return;
    isPending = true;
    requestAnimationFrame(() => {
      isPending = false;
      action();
    });
  };
}
