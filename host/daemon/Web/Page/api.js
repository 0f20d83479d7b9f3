// Requests to the daemon, with the key from the link that 'ipvlanctl page' prints.

const STORED_KEY = 'ipvland-key';
const TIMEOUT_MS = 30_000;

/** Waiting this many times as long as a request took limits the load that a large cluster's page puts on its hosts. */
const DELAY_FACTOR = 10;
const MAX_DELAY_MS = 15_000;

// Unlike a cookie, local storage is not shared with other users' servers on the same address.
const linked = new URLSearchParams(location.search).get('key');
if (linked !== null) {
  localStorage.setItem(STORED_KEY, linked);
  history.replaceState(null, '', location.pathname + location.hash);
}

/**
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Response>}
 */
export function get(path, signal = AbortSignal.timeout(TIMEOUT_MS)) {
  // Another tab may have stored a newer key.
  const key = encodeURIComponent(localStorage.getItem(STORED_KEY) ?? '');
  return fetch(path, { signal, cache: 'no-store', headers: { Authorization: `Bearer ${key}` } });
}

/**
 * Polls one path. The page holds no event stream, because a browser has only six connections to a host for all tabs.
 * @template T
 */
export class Source {
  /** @type {T|null} The last reply. It remains while another path loads, and when a later poll fails. */
  value = null;

  /** Why the last request failed, or empty. */
  error = '';

  /** The HTTP status of the last request, or 0 if it got no reply. */
  status = 0;

  /** @type {string|null} */
  #wanted = null;
  #lastPath = '';
  #lastDuration = 0;
  #due = 0;
  #polling = new AbortController();

  /**
   * @param {() => void} onChange
   * @param {number} intervalMs The least time from a reply to the next request.
   * @param {number} [timeoutMs]
   */
  constructor(onChange, intervalMs, timeoutMs = TIMEOUT_MS) {
    this.onChange = onChange;
    this.intervalMs = intervalMs;
    this.timeoutMs = timeoutMs;
  }

  /** @param {string|null} path The path to poll from now on, or null to pause. */
  follow(path) {
    if (path === this.#wanted) return;
    this.#wanted = path;
    this.#polling.abort();
    this.#polling = new AbortController();
    if (path !== null) this.#poll(path, this.#polling.signal);
  }

  /**
   * @param {string} path
   * @param {AbortSignal} signal
   */
  async #poll(path, signal) {
    for (;;) {
      if (path === this.#lastPath) await new Promise((resolve) => setTimeout(resolve, this.#due - performance.now()));
      const started = performance.now();
      const response = await get(path, AbortSignal.any([signal, AbortSignal.timeout(this.timeoutMs)])).catch(() => null);
      const body = await response?.json().catch(() => null);
      if (signal.aborted) return;
      this.status = response?.status ?? 0;
      this.error = response?.ok && body ? '' : (body?.detail ?? 'ipvland did not reply.');
      if (!this.error || path !== this.#lastPath) this.value = this.error ? null : body;

      // One slow request, as during page load, says nothing about the cost of the next.
      const duration = this.error ? 0 : performance.now() - started;
      const delay = Math.min(Math.min(duration, this.#lastDuration) * DELAY_FACTOR, MAX_DELAY_MS);
      this.#due = performance.now() + Math.max(this.intervalMs, delay);
      this.#lastPath = path;
      this.#lastDuration = duration;
      this.onChange();
    }
  }
}
