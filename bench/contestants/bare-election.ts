/**
 * The lower bound for a fail-over through this broker. One process answers, and another polls it every few milliseconds. On a
 * no-responders reply, the poller writes an entry to disk and leads. This file has both the measuring process and the candidate.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect, NatsError } from 'nats';
import { electionOf, type Election } from './election.ts';

const ROLE = 'bare-candidate';
const STREAM = 'BARE-TERMS';
const subjects = { alive: 'bare.alive', term: 'bare.term' };
const ASK_EVERY_MS = 5;
const NO_RESPONDERS = '503';

export async function startBareElection(servers: string): Promise<Election> {
  const nc = await connect({ servers });
  const { streams } = await nc.jetstreamManager();
  await streams.add({ name: STREAM, subjects: [subjects.term] });
  return electionOf({
    name: 'limit',
    program: fileURLToPath(import.meta.url),
    words: [ROLE, servers],
    count: 2,
    stop: () => nc.close(),
  });
}

async function stand(servers: string): Promise<void> {
  const nc = await connect({ servers });
  process.on('disconnect', () => process.exit(0));
  process.send?.('ready');
  await new Promise((resolve) => process.once('message', resolve));
  const isLed = (): Promise<boolean> =>
    nc.request(subjects.alive, '', { timeout: ASK_EVERY_MS }).then(
      () => true,
      // A timeout proves nothing, since the leader may be slow or just killed. Only a no-responders reply counts.
      (error: unknown) => !(error instanceof NatsError && error.code === NO_RESPONDERS),
    );
  while (await isLed()) await delay(ASK_EVERY_MS);
  nc.subscribe(subjects.alive, { callback: (_, message) => void message.respond() });
  await nc.request(subjects.term, 'another leads', { timeout: 60_000 });
  process.send?.('leads');
}

const [role, servers = ''] = process.argv.slice(2);
if (role === ROLE) await stand(servers);
