/** A simulated fleet in which idle tasks become rows. It fails the test if anything has broken an invariant. */
import { expect, onTestFinished } from 'vitest';
import { isCold } from '../../../src/domain/base/cold-tasks.ts';
import { defineActor, defineWorkflow } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { valueFleet } from '../../simulation/support/value-fleet.ts';
import { eagerlyCold } from './eager.ts';
import { miscountedPacks } from './stored-bytes.ts';

export const HOUR = 3_600_000;
/** Settings for `restartUnread`. */
export const snapshots = { snapshotEntries: 2, snapshotLookMs: 500 };

export function accountWith(options = {}) {
  return defineActor('account', {
    state: () => ({ balance: 0 }),
    methods: {
      deposit: ({ state }, amount = 1) => (state.balance += amount),
      remind: ({ reminders }, timing) => reminders.set('deposit', timing),
      announce: ({ state, emit }) => emit(state.balance),
    },
    ...options,
  });
}
export const account = accountWith();

/** Its payload is the number of times that it continues. */
export const inbox = defineWorkflow('inbox').handle(async ({ payload }, { receive, continueAsNew }) =>
  payload > 0 ? continueAsNew(payload - 1) : receive('word'),
);

export async function coldFleet({ mode = eagerlyCold, settings = {}, machines, ...options } = {}) {
  const errors = [];
  const stage = await valueFleet({
    log: { ...silentLog, error: ({ err }, message) => err && errors.push(`${message}: ${err.stack}`) },
    settings: { ...mode, formatDelayMs: 1, ...settings },
    machines: machines ?? [account.handle(), inbox],
    ...options,
  });
  onTestFinished(() => expect(errors).toEqual([]));
  const { fleet, state, pass, ask } = stage;
  onTestFinished(() => {
    if (!stage.checks.isDamaged) expect(miscountedPacks(state, stage.shelf)).toEqual([]);
  });
  /** Passes time until these tasks are rows. */
  const cooled = async (...ids) => {
    const inMemory = () => ids.filter((id) => !isCold(state, id));
    await pass(250);
    for (let i = 0; i < 120 && inMemory().length > 0; i += 1) await pass(250);
    expect(inMemory()).toEqual([]);
  };
  /** An actor with this balance that has become a row. */
  const coldAccount = async (name, balance = 5) => {
    const actor = fleet.actor(account, name);
    await actor.call('deposit', balance);
    const { id } = await fleet.named('account', name).current();
    await cooled(id);
    return { actor, id };
  };
  const restart = async (more) => {
    stage.hostOf('ada').crash();
    await pass(1_000);
    await stage.join('ada', more);
  };
  /** The new leader starts from a snapshot, and cannot read the value stream. So it lacks the directory. */
  const restartUnread = async () => {
    for (let i = 0; i < 4; i += 1) await fleet.pause(`type:other-${i}`);
    await pass(2_000);
    stage.ledger.failReads(['values']);
    await restart();
  };
  let scans = 0;
  const acceptLoss = async (more = {}) => {
    const body = { lostValues: true, scan: `scan-${(scans += 1)}`.padEnd(16, '0'), ...more };
    for (;;) {
      const reply = await ask('api.remove', body);
      if (reply.scanning === undefined) return reply;
      await pass(250);
    }
  };
  const recalls = () => stage.events('archive.recalled').filter(({ row }) => row.kind === 'cold');
  return { ...stage, errors, cooled, coldAccount, restart, restartUnread, recalls, acceptLoss };
}
