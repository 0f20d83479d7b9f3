// Lists the hosts of the cluster.

import { el } from './dom.js';
import { aside, codes, drawState, formatCount, link, loaded, table } from './parts.js';

/** @import { Source } from './api.js' */
/** @import { Certificate, Child, Host, View } from './types.js' */

/** The time before its expiry from which `doctor` warns of a certificate. */
const DUE_MS = 30 * 86_400_000;

/**
 * @param {Host} host
 * @param {Certificate[]|null} certificates
 * @returns {Child}
 */
export function drawCertificate(host, certificates) {
  const certificate = certificates?.find((c) => c.hostId === host.key);
  if (!certificate || certificate.failure) return el('span', { class: 'dim', title: certificate?.failure }, 'unknown');
  if (!certificate.expires) return el('span', { class: 'dim' }, 'none');
  const left = Date.parse(certificate.expires) - Date.now();
  return el('span', { class: left < DUE_MS ? 'is-failure' : 'dim' },
    `${left < 0 ? 'expired' : 'until'} ${certificate.expires.slice(0, 10)}`);
}

/**
 * @param {View} view
 * @param {Source<Certificate[]>} certificates
 * @returns {Child}
 */
export const drawHosts = (view, certificates) => [
  table([
    ['Host', (h) => [link({ open: `host/${h.key}` }, h.name), h.isSelf && aside('this host')], 'name'],
    ['State', (h) => drawState(h.state), 'status'],
    ['Containers', (h) => formatCount(h.containers), 'labelled number'],
    ['Address', (h) => h.address && codes([h.address])],
    ['Role', (h) => h.member.role],
    ['Version', (h) => h.member.version, 'labelled'],
    ['Certificate', (h) => drawCertificate(h, certificates.value), 'labelled'],
  ], view.hosts, 'No host matches.'),
  loaded(certificates, 'the certificates', () => null),
];
