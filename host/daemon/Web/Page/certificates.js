// Polls when each host's certificate expires. The request involves every host, so it is rare.

import { get } from './api.js';

/** @typedef {{hostId: string, expires: string|null, failure: string}} Certificate */
/** @typedef {{text: string, detail: string, isDue: boolean}} Expiry */

const INTERVAL_MS = 300_000;
const RETRY_MS = 30_000;
const TIMEOUT_MS = 30_000;
const DAY_MS = 86_400_000;

/** The time from which `doctor` warns. */
const DUE_DAYS = 30;

/**
 * Calls `onRead` with the certificates by host ID. A hidden page does not poll.
 * @param {(certificates: Map<string, Certificate>) => void} onRead
 * @returns {Promise<never>}
 */
export async function watchCertificates(onRead) {
  for (;;) {
    const response = await get('/v1/cluster/certificates', AbortSignal.timeout(TIMEOUT_MS)).catch(() => null);
    /** @type {Certificate[]|null} */
    const list = response?.ok ? await response.json().catch(() => null) : null;
    if (list !== null) onRead(new Map(list.map((certificate) => [certificate.hostId, certificate])));
    await new Promise((resolve) => setTimeout(resolve, list === null ? RETRY_MS : INTERVAL_MS));
    if (document.hidden) await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
  }
}

/**
 * @param {Certificate|undefined} certificate
 * @returns {Expiry} A text for a table cell, and a longer one for the host's details.
 */
export function describeExpiry(certificate) {
  if (!certificate || certificate.failure) return { text: 'unknown', detail: `unknown${certificate ? `: ${certificate.failure}` : ''}`, isDue: false };
  if (!certificate.expires) return { text: 'none', detail: 'none', isDue: false };
  const expires = new Date(certificate.expires);
  const days = Math.floor((expires.getTime() - Date.now()) / DAY_MS);
  const date = expires.toISOString().slice(0, 10);
  return days < 0
    ? { text: 'expired', detail: `expired on ${date}`, isDue: true }
    : { text: `until ${date}`, detail: `expires on ${date}, in ${days} ${days === 1 ? 'day' : 'days'}`, isDue: days < DUE_DAYS };
}
