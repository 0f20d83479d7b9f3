// Keeps what the page shows in the URL's fragment, so that a reload, a copied link and Back show the same view.

/**
 * An empty value stands for the default.
 * @typedef {object} Selection
 * @property {string} tab
 * @property {string} search
 * @property {string} at A past time.
 * @property {string} open The item whose details are open, as KIND/KEY.
 * @property {string} limit The most rows of each list.
 */

/** @returns {Selection} */
export function getSelection() {
  const values = new URLSearchParams(location.hash.slice(1));
  const read = (/** @type {string} */ name) => values.get(name) ?? '';
  return { tab: read('tab'), search: read('search'), at: read('at'), open: read('open'), limit: read('limit') };
}

/**
 * Returns the values that are not empty as a query string.
 * @param {Partial<Selection>} values
 */
export const toQuery = (values) => String(new URLSearchParams(Object.entries(values).filter(([, value]) => value)));

/**
 * Returns the link to the current selection with some values changed.
 * @param {Partial<Selection>} changes
 */
export const toHref = (changes) => `#${toQuery({ ...getSelection(), ...changes })}`;
