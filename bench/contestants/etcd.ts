/** Etcd's own election at its shortest lease, a second. This file has both the measuring process and the candidate. */
import { fileURLToPath } from 'node:url';
import { electionOf, type FreezableElection } from './election.ts';
import { startEtcd } from './programs.ts';

const ROLE = 'etcd-candidate';
const LEASE_S = 1;
const TRIES_MAX = 10;

/** Throws `Missing`. */
export async function startEtcdElection(): Promise<FreezableElection> {
  const etcd = await startEtcd();
  return electionOf({
    name: `etcd ${etcd.version}, lease of ${LEASE_S} s`,
    program: fileURLToPath(import.meta.url),
    words: [ROLE, String(etcd.port)],
    count: 3,
    stop: () => etcd.stop(),
  });
}

async function stand(port: number): Promise<void> {
  const call = async <Answer>(path: string, body: object): Promise<Answer> => {
    const url = `http://127.0.0.1:${port}/v3/${path}`;
    const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
    return (await answer.json()) as Answer;
  };
  process.on('disconnect', () => process.exit(0));
  process.send?.('ready');
  await new Promise((resolve) => process.once('message', resolve));
  const [name, value] = ['bench', String(process.pid)].map((text) => Buffer.from(text).toString('base64'));
  for (let tries = 1; ; tries += 1) {
    const { ID } = await call<{ readonly ID: string }>('lease/grant', { TTL: LEASE_S });
    const keeping = setInterval(() => void call('lease/keepalive', { ID }), (LEASE_S * 1_000) / 3);
    try {
      await call('election/campaign', { name, lease: ID, value });
      break;
    } catch (error) {
      // On a busy machine, such a short lease can expire before it is used.
      if (tries === TRIES_MAX) throw error;
      clearInterval(keeping);
    }
  }
  process.send?.('leads');
}

const [role, port] = process.argv.slice(2);
if (role === ROLE) await stand(Number(port));
