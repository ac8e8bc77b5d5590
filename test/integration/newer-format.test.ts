/** A ledger that a later release has raised and purged: only its snapshots show that this process is too old. */
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { joinFleet, replayLedger, verifyLedger } from '../../src/index.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { connectLedger } from '../../src/runtime/reads/past/ledger-source.ts';
import { decodeTrusted, encode } from '../../src/wire/encoding/codec.ts';
import { hashOf } from '../../src/wire/encoding/entry.ts';
import { conclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
const upgrade = 'written by a newer release: upgrade this process';

test.each(['whole', 'purged'])(
  'agent, verify, replay and doctor say to upgrade: %s ledger',
  async (fleet) => {
    const address = { servers: server().url, fleet, log: silentLog };
    await (await joinFleet({ ...address, id: 'a', handleSignals: false })).leave();
    const nc = await connect({ servers: server().url });
    onTestFinished(() => nc.close());
    const { streams } = await nc.jetstreamManager();
    const stream = `CONCLAVE_${fleet}`;
    const append = async (events: object[]) => {
      const { data } = await streams.getMessage(stream, { last_by_subj: `_conclave.${fleet}.ledger` });
      const last = decodeTrusted(data) as { term: number };
      const start = { type: 'term.started', cause: 'start', candidates: [], durationMs: 0, vacancyMs: 0 };
      const entry = { ...last, term: last.term + 1, previous: hashOf(data), events: [start, ...events] };
      return (await nc.jetstream().publish(`_conclave.${fleet}.ledger`, encode(entry, 'msgpack'))).seq;
    };
    const sequence = await append([{ type: 'format.raised', format: FORMAT_LATEST + 1 }]);
    await append([]);
    if (fleet === 'purged') {
      const ports = await openNatsPorts({ ...address, role: 'test', id: 'newer' });
      const connection = await connectLedger(ports.ledger);
      await new Promise((resolve) =>
        connection?.snapshots.saveSnapshot(
          { sequence, data: encode({ v: FORMAT_LATEST + 5, sequence }, 'msgpack') },
          resolve,
        ),
      );
      connection?.close();
      await ports.close();
      await streams.purge(stream, { seq: sequence + 1 });
    }

    const refusal = { code: 'LEDGER_BROKEN', message: expect.stringContaining(upgrade) as string };
    await expect(joinFleet({ ...address, id: 'b', handleSignals: false })).rejects.toMatchObject(refusal);
    await expect(replayLedger(address)).rejects.toMatchObject(refusal);
    expect(await verifyLedger(address).then(({ problems }) => problems.join(), String)).toContain(upgrade);
    const doctor = await conclave(['doctor', '--servers', server().url, '--fleet', fleet]);
    expect([doctor.exitCode, doctor.stdout.replaceAll(/\s+/g, ' ')]).toEqual([
      1,
      expect.stringContaining(upgrade),
    ]);
    expect(doctor.stdout).not.toContain('move both streams');
  },
);
