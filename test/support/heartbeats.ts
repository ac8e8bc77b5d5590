/** Builds heartbeats for tests that imitate an agent. */
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import type { Heartbeat } from '../../src/wire/messages/heartbeats.ts';

let number = 0;

export function heartbeatOf(change: Partial<Heartbeat> = {}): Heartbeat {
  number += 1;
  return {
    incarnation: 'i',
    number,
    health: 1,
    load: 0,
    isLoadSet: false,
    intervalMs: 1_000,
    lagMs: 0,
    state: 'idle',
    electable: true,
    priority: 0,
    isStandby: true,
    ledgerAt: null,
    term: 1,
    running: [],
    reportsPending: 0,
    format: FORMAT_LATEST,
    ...change,
  };
}
