export { loadAcme } from './authority.ts';
export { startIssuer } from './issuer.ts';
export { addCertificateMetrics, watchCertificates } from './report.ts';
export { addCertificate, listCertificates, removeCertificate, requestRenewal } from './requests.ts';
