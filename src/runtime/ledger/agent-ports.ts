/** Wraps an agent's bus for slow links (`AnnouncingBus`) and leaf nodes (`GuardedBus`). */
import type { Problem } from '../../domain/base/errors.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Ports } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { AnnouncingBus, type Announce } from '../heartbeats/announcing-bus.ts';
import type { Log } from '../messaging/log.ts';
import { GuardedBus } from './guarded-bus.ts';
import { LedgerGuard, supersededProblem, type LedgerGuardOptions } from './ledger-guard.ts';

export interface AgentPortsOptions {
  readonly ports: Ports;
  readonly subjects: Subjects;
  readonly settings: Settings;
  readonly id: AgentId;
  readonly log: Log;
  readonly onEnded?: (problem: Problem | null) => void;
}

export interface AgentHooks extends Pick<LedgerGuardOptions, 'genesis' | 'onSwitched'> {
  readonly announce: Announce;
  /** Stops the process without notifying the fleet. Returns false if it has already ended. */
  readonly halt: (reason: string) => boolean;
}

export function agentPorts(options: AgentPortsOptions, hooks: AgentHooks): Ports {
  const { ports, subjects, settings, log, onEnded } = options;
  const { clock, ledger } = ports;
  const { topology } = ledger;
  const bus = new AnnouncingBus(ports.bus, clock, hooks.announce);
  if (topology === undefined) return { ...ports, bus };
  const guard = new LedgerGuard({
    ...hooks,
    clock,
    log,
    topology,
    silenceMs: settings.deadAfterIntervals * settings.heartbeatIntervalMs,
    onSuperseded: (own, older) => {
      // There is no handover: that would be one more append which could reach the other ledger.
      clock.setTimeout(() => {
        if (!hooks.halt('the fleet has an older ledger')) return;
        topology.supersede((failure) => onEnded?.(supersededProblem({ subjects, own, older, failure })));
      }, 0);
    },
  });
  return { ...ports, bus: new GuardedBus(bus, guard, options) };
}
