/** The glyph, colour and link for an event. */
import type { Line } from '../api/shapes.ts';
import { hrefOf, type View } from '../state/route.ts';
import type { Glyph } from './icon.tsx';

const glyphs: Readonly<Record<string, Glyph>> = {
  'leader.elected': 'leader',
  'leader.lost': 'none',
  'broker.recovered': 'attention',
  'agent.joined': 'joined',
  'agent.updated': 'alive',
  'agent.draining': 'draining',
  'agent.resumed': 'alive',
  'agent.left': 'left',
  'agent.died': 'dead',
  'agent.removed': 'dead',
  'agent.forgotten': 'left',
  'proposal.opened': 'ballot',
  'ballot.cast': 'ballot',
  'task.submitted': 'pending',
  'task.assigned': 'running',
  'task.started': 'running',
  'task.attemptResumed': 'running',
  'task.completed': 'completed',
  'task.attemptFailed': 'failed',
  'task.failed': 'failed',
  'task.retried': 'pending',
  'task.messageDelayed': 'scheduled',
  'task.messageDropped': 'skipped',
  'task.cleanupStarted': 'cancelled',
  'task.descendantsCancelled': 'cancelled',
  'task.dismissed': 'cancelled',
  'task.cancelled': 'cancelled',
  'task.cancelling': 'cancelled',
  'task.deleted': 'cancelled',
  'erasure.requested': 'cancelled',
  'fleet.restored': 'past',
  'fleet.held': 'pause',
  'schedule.skipped': 'skipped',
  'version.deployed': 'deployed',
  'work.paused': 'pause',
  'work.resumed': 'running',
};

export function glyphOf({ kind, outcome }: Pick<Line, 'kind' | 'outcome'>): Glyph {
  if (kind === 'proposal.decided')
    return outcome === 'approved' ? 'approve' : outcome === 'rejected' ? 'reject' : 'abstain';
  return (
    glyphs[kind] ??
    (kind.startsWith('task') ? 'pending' : kind.startsWith('schedule') ? 'scheduled' : 'alive')
  );
}

/** Only events that may need attention or a vote are coloured. */
export function colourOf({ tone, kind }: Pick<Line, 'tone' | 'kind'>): 'warn' | 'bad' | 'accent' | '' {
  if (tone === 'bad' || tone === 'warn') return tone;
  return kind === 'proposal.opened' ? 'accent' : '';
}

const views: Readonly<Record<NonNullable<Line['about']>['kind'], View>> = {
  task: 'tasks',
  agent: 'agents',
  proposal: 'votes',
  term: 'elections',
};

/** Null if the event's subject has no page. */
export function hrefOfSubject(about: Line['about']): string | null {
  return about === null ? null : hrefOf({ view: views[about.kind], id: about.id });
}
