// Requests to the daemon, with the key from the link that 'ipvlanctl page' prints.

const STORED_KEY = 'ipvland-key';

// Unlike a cookie, local storage is not shared with other users' servers on the same address.
const linked = new URLSearchParams(location.search).get('key');
if (linked !== null) {
  localStorage.setItem(STORED_KEY, linked);
  history.replaceState(null, '', location.pathname + location.hash);
}

/** @returns {string} The latest key, which another tab may have stored. */
export function getKey() {
  return encodeURIComponent(localStorage.getItem(STORED_KEY) ?? '');
}

/**
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Response>}
 */
export function get(path, signal) {
  return fetch(path, { signal: signal ?? null, headers: { Accept: 'application/json', Authorization: `Bearer ${getKey()}` } });
}
