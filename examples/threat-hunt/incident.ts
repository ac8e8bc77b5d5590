/**
 * What happens to a finding, as a statechart: scan the file again, ask a panel, leave an operator a moment to object, and
 * quarantine it. Any agent can take the next step, so an incident survives the leader's death.
 */
import { basename, dirname } from 'node:path';
import { defineMachine, fromTask, fromVote, type ActorError } from 'conclave/machines';
import { assign, setup } from 'xstate';
import { capabilityOf, readResult, type Finding } from './work.ts';

export interface Incident {
  readonly finding: Finding;
  /** Only a file in the scratch folder may be moved. On any other, the fleet only votes. */
  readonly isOurs: boolean;
}

export interface Resolution {
  /** Id of the vote, or null if the second scan found nothing. */
  readonly proposal: string | null;
  /** The file's new path, or null if it was not moved. */
  readonly movedTo: string | null;
}

const machine = setup({
  types: {} as {
    input: Incident;
    context: Incident & Resolution;
    events: { type: 'spare' };
    output: Resolution;
  },
  actors: {
    scan: fromTask('match', { requiredCapabilities: [capabilityOf.match] }),
    vote: fromVote(),
    quarantine: fromTask('quarantine', { requiredCapabilities: [capabilityOf.quarantine] }),
  },
  delays: { objections: 250 },
}).createMachine({
  context: ({ input }) => ({ ...input, proposal: null, movedTo: null }),
  initial: 'scanning',
  states: {
    scanning: {
      invoke: {
        src: 'scan',
        input: ({ context: { finding } }) => ({
          directory: dirname(finding.path),
          files: [{ name: basename(finding.path), sha256: finding.sha256 }],
        }),
        onDone: [
          { guard: ({ event }) => readResult('match', event.output).findings.length > 0, target: 'asking' },
          { target: 'spared' },
        ],
      },
    },
    asking: {
      invoke: {
        src: 'vote',
        input: ({ context: { finding } }) => ({
          type: 'quarantine',
          description: `${finding.path} looks like ${finding.label} (by its ${finding.suspicion})`,
          data: finding,
          panel: Object.values(capabilityOf),
          needs: 2,
        }),
        onDone: { target: 'waiting', actions: assign({ proposal: ({ event }) => event.output.id }) },
        onError: {
          target: 'spared',
          actions: assign({ proposal: ({ event }) => (event.error as ActorError).id }),
        },
      },
    },
    waiting: {
      always: { guard: ({ context }) => !context.isOurs, target: 'spared' },
      after: { objections: 'quarantining' },
      on: { spare: 'spared' },
    },
    quarantining: {
      invoke: {
        src: 'quarantine',
        input: ({ context }) => context.finding,
        onDone: {
          target: 'quarantined',
          actions: assign({ movedTo: ({ event }) => readResult('quarantine', event.output).movedTo }),
        },
      },
    },
    quarantined: { type: 'final' },
    spared: { type: 'final' },
  },
  output: ({ context: { proposal, movedTo } }) => ({ proposal, movedTo }),
});

/** Incidents go ahead of hashing and matching, and their children inherit that priority. */
export const incident = defineMachine('incident', machine, { defaults: { priority: 9 } });
