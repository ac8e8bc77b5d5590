/** A real Kubernetes API server on loopback. It has no controllers and no nodes, so it validates and admits, but runs nothing. */
import { execa } from 'execa';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { newFolder } from './backups.ts';
import { cleanUp } from './clean-up.ts';
import { freePort } from './free-port.ts';

/** Returns the environment in which `kubectl` reaches this server and no other. */
export async function startApiServer(): Promise<Record<string, string>> {
  const [cwd, token] = [newFolder(), randomUUID()];
  const [clients, peers] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const port = await freePort();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': 'apiserver.crt' };
  const configuration = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(join(cwd, 'accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(cwd, 'tokens.csv'), `${token},test,test,system:masters\n`);
  writeFileSync(join(cwd, 'kubeconfig'), JSON.stringify(configuration), { mode: 0o600 });

  const failures: string[] = [];
  const start = (program: string, flags: object): void => {
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const child = execa(program, words, { cwd, reject: false });
    const ended = child.then(({ stderr }) => failures.push(`${program} ended: ${stderr.slice(-2_000)}`));
    cleanUp(async () => {
      child.kill('SIGKILL');
      await ended;
    });
  };
  start('etcd', {
    'listen-client-urls': clients,
    'advertise-client-urls': clients,
    'listen-peer-urls': peers,
    'initial-advertise-peer-urls': peers,
    'initial-cluster': `default=${peers}`,
  });
  start('kube-apiserver', {
    'etcd-servers': clients,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'secure-port': port,
    'endpoint-reconciler-type': 'none',
    'cert-dir': cwd,
    'token-auth-file': 'tokens.csv',
    'authorization-mode': 'RBAC',
    'service-cluster-ip-range': '10.96.0.0/24',
    'service-account-issuer': cluster.server,
    'service-account-key-file': 'accounts.key',
    'service-account-signing-key-file': 'accounts.key',
  });
  const env = { KUBECONFIG: join(cwd, 'kubeconfig'), HOME: cwd };
  while ((await execa('kubectl', ['get', '--raw=/readyz'], { env, reject: false })).failed) {
    if (failures.length > 0) throw new Error(failures.join('\n'));
    await sleep(1_000);
  }
  return env;
}
