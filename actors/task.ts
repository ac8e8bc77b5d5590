/**
 * A task's lifecycle. Every event is a ledger event. This chart is the only definition of the lifecycle; the hot path uses the
 * table compiled from it.
 */
import { setup } from 'xstate';
import { taskGuards, type TaskEvent } from '../src/domain/fleet/apply-task.ts';
import { taskLabels } from './labels.ts';

export const taskMachine = setup({
  types: { events: {} as TaskEvent },
  guards: {
    /** The task needs approval by a proposal. */
    isGated: ({ event }) =>
      (event.type === 'task.submitted' ||
        event.type === 'task.attemptReturned' ||
        event.type === 'task.retried') &&
      taskGuards.isGated(event),
    /** The task waits until the holder of its name has ended. */
    isQueued: ({ event }) => event.type === 'task.submitted' && taskGuards.isQueued(event),
    /** The task has an earliest start time. */
    isLater: ({ event }) =>
      (event.type === 'task.submitted' ||
        event.type === 'task.approved' ||
        event.type === 'task.defaulted') &&
      taskGuards.isLater(event),
    /** The task kept a refused message, which a retry has delivered. */
    isDelivered: ({ event }) => event.type === 'task.completed' && taskGuards.isDelivered(event),
    /** The cancelled run is unfinished, and is retried with `finish`. */
    isFinishing: ({ event }) => event.type === 'task.retried' && taskGuards.isFinishing(event),
    /** The task is a daemon, which waits after a loss. */
    hasBackoff: ({ event }) => event.type === 'task.attemptLost' && taskGuards.hasBackoff(event),
  },
}).createMachine({
  id: 'task',
  meta: { labels: taskLabels },
  initial: 'unborn',
  states: {
    unborn: {
      on: {
        'task.submitted': [
          { guard: 'isGated', target: '#awaiting_approval' },
          { guard: 'isQueued', target: '#suspended' },
          { guard: 'isLater', target: '#scheduled' },
          { target: '#pending' },
        ],
      },
    },
    waiting: {
      description: 'Not assigned to an agent. Cancelling is immediate.',
      initial: 'pending',
      on: { 'task.cancelled': 'cancelled' },
      states: {
        awaiting_approval: {
          id: 'awaiting_approval',
          on: {
            'task.approved': [{ guard: 'isLater', target: 'scheduled' }, { target: 'pending' }],
            'task.failed': '#failed',
          },
        },
        scheduled: { id: 'scheduled', on: { 'task.due': 'pending', 'task.failed': '#failed' } },
        suspended: {
          id: 'suspended',
          on: {
            'task.woken': 'pending',
            'task.retried': 'pending',
            'task.failed': '#failed',
            'task.completed': '#completed',
          },
        },
        pending: {
          id: 'pending',
          on: {
            'task.assigned': '#active',
            'task.defaulted': [{ guard: 'isLater', target: 'scheduled' }, { target: 'pending' }],
            'task.attemptResumed': '#active.running',
            'task.completed': { guard: 'isDelivered', target: '#completed' },
            'task.failed': '#failed',
          },
        },
      },
    },
    active: {
      id: 'active',
      description: 'Assigned to an agent.',
      initial: 'assigned',
      on: {
        'task.completed': 'completed',
        'task.suspended': '#suspended',
        'task.attemptFailed': '#scheduled',
        'task.attemptLost': [{ guard: 'hasBackoff', target: '#scheduled' }, { target: '#pending' }],
        'task.attemptReturned': [{ guard: 'isGated', target: '#awaiting_approval' }, { target: '#pending' }],
        'task.failed': 'failed',
        'task.cancelling': 'cancelling',
      },
      states: {
        assigned: { on: { 'task.started': 'running' } },
        running: {},
      },
    },
    cancelling: {
      description: 'Its handler was told to stop and has not answered yet.',
      on: { 'task.cancelled': 'cancelled', 'task.completed': 'completed' },
    },
    completed: { id: 'completed', type: 'final' },
    failed: {
      id: 'failed',
      on: { 'task.retried': [{ guard: 'isGated', target: '#awaiting_approval' }, { target: '#pending' }] },
    },
    cancelled: { on: { 'task.retried': { guard: 'isFinishing', target: '#pending' } } },
  },
});
