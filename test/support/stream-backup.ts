/** What `nats stream backup` and `nats stream restore` do, for machines that have no `nats` command: the same requests, the same files. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createInbox, type Msg, type NatsConnection } from 'nats';
import { patiently } from './until.ts';

/** The stream description that a backup returns and a restore requires. */
interface Description {
  readonly config: { readonly name: string };
  readonly state: object;
}

const CHUNK_BYTES = 131_072;

export function backUpStream(url: string, stream: string, folder: string): Promise<void> {
  return connected(url, async (nc) => {
    const inbox = createInbox();
    const subscription = nc.subscribe(inbox);
    const description = await ask<Description>(nc, `SNAPSHOT.${stream}`, { deliver_subject: inbox });
    const chunks: Uint8Array[] = [];
    for await (const message of subscription) {
      if (message.data.length === 0) break;
      chunks.push(message.data);
      message.respond();
    }
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'backup.json'), JSON.stringify(description));
    writeFileSync(join(folder, 'stream.tar.s2'), Buffer.concat(chunks));
  });
}

export function restoreStream(url: string, folder: string): Promise<void> {
  return connected(url, async (nc) => {
    const { config, state } = JSON.parse(readFileSync(join(folder, 'backup.json'), 'utf8')) as Description;
    const data = readFileSync(join(folder, readdirSync(folder).find((name) => name.endsWith('.s2')) ?? ''));
    const { deliver_subject: subject } = await ask<{ readonly deliver_subject: string }>(
      nc,
      `RESTORE.${config.name}`,
      { config, state },
    );
    for (let at = 0; at < data.length; at += CHUNK_BYTES)
      await nc.request(subject, data.subarray(at, at + CHUNK_BYTES), patiently);
    valueIn(await nc.request(subject, '', patiently));
  });
}

async function connected(url: string, use: (nc: NatsConnection) => Promise<void>): Promise<void> {
  const { username: user, password: pass, host } = new URL(url);
  const nc = await connect({ servers: host, ...(user !== '' && { user, pass }) });
  await use(nc).finally(() => nc.close());
}

async function ask<T>(nc: NatsConnection, what: string, body: object): Promise<T> {
  return valueIn(await nc.request(`$JS.API.STREAM.${what}`, JSON.stringify(body), patiently)) as T;
}

function valueIn(answer: Msg): unknown {
  const value = answer.json<{ readonly error?: { readonly description: string } }>();
  if (value.error !== undefined) throw new Error(value.error.description);
  return value;
}
