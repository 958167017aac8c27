import * as lab from '../../../deploy/lab/index.ts';
import { eventually, onHost, type Cluster } from '../cluster.ts';
import { asUser, userHome } from '../ssh-access.ts';

/** Pebble on the lab's router replaces Let's Encrypt. Every name leads to h3, and the reader's curl trusts Pebble's root. */
export async function startAuthority(cluster: Cluster, domain: string): Promise<void> {
  const [router, target] = [lab.routerName, 'h3'].map(lab.mainAddress);
  const pebble = {
    listenAddress: `${router}:14000`,
    managementListenAddress: `${router}:15000`,
    certificate: 'api.pem',
    privateKey: 'api.key',
    httpPort: 80,
  };
  const script = `cd ${userHome}
    cat >pebble.json
    echo ${target} ${domain} >>/etc/hosts
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
      -addext subjectAltName=IP:${router} -keyout api.key -out api.pem
    exec >pebble.log 2>&1 </dev/null
    pebble-challtestsrv -dns01 ${router}:53 -defaultIPv4 ${target} -defaultIPv6 '' -http01 '' -https01 '' -tlsalpn01 '' &
    PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json -dnsserver ${router}:53 &`;
  await onHost(cluster, lab.routerName, ['sh', '-ec', script], { input: JSON.stringify({ pebble }) });
  const trust = `cd ${userHome} && curl -qfsS --cacert api.pem -o root.pem https://${router}:15000/roots/0 &&
    echo cacert = ${userHome}/root.pem >.curlrc &&
    tsctl ingress configure --acme-directory https://${router}:14000/dir --acme-ca-file api.pem`;
  await eventually('the cluster uses Pebble', async () => (await asUser(cluster, trust)).code === 0);
}
