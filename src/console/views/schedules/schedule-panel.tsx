/** The detail panel of a schedule: its latest runs and skips, its next ticks, and buttons to run and pause it. */
import { SCHEDULE_PREFIX, type SkipCause } from '../../../domain/schedules/schedule.ts';
import { scheduleFacts } from '../../../domain/schedules/schedule-fields.ts';
import { snakeCase } from '../../../lib/snake-case.ts';
import type { Schedule } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Panel } from '../../parts/panel.tsx';
import { PauseButton, PausesOfType, pauseText } from '../../parts/pausing.tsx';
import { ask } from '../../parts/question.tsx';
import { clock, count, duration, plural, zone } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { shownAt, time } from '../../state/shown.ts';
import { AttentionAbout } from '../overview/attention.tsx';
import { markOf } from '../tasks/standing.ts';
import { tickText, timingOf } from './schedule-text.ts';

/** Number of runs and series of skips listed. */
const LATEST = 10;

const causes: Readonly<Record<SkipCause, string>> = {
  overlap: 'the previous task was still open',
  missed: 'a later tick was already due',
  late: 'later than the schedule allows',
};

export function SchedulePanel({ name }: { readonly name: string }) {
  const path = `schedules/${encodeURIComponent(name)}`;
  const { data: schedule, problem } = useFetched<Schedule>(path);
  if (schedule === null || problem !== null) return <Panel title={name} state={problem ?? '…'} />;
  const { task_type: type, paused, next } = schedule;
  const now = shownAt.value;
  const ownZone = schedule.timezone ?? zone;
  const pause = SCHEDULE_PREFIX + name;
  const open = schedule.overlap ? undefined : schedule.runs.findLast((each) => each.ended_at === null);
  const force = open !== undefined;
  const run = (): void =>
    ask({
      title: `Run ${name} now?`,
      detail: force
        ? `Its run ${open.task_id} is still open. A second one may do the same work twice. No tick moves.`
        : `This submits one ${type} task. No tick moves.`,
      yes: force ? 'Run it beside the open one' : 'Submit the task',
      no: 'Go back',
      isGrave: force,
      command: `conclave run-schedule ${name}${force ? ' --force' : ''}`,
      act: (change) => change('POST', `${path}/run`, force ? { force } : {}),
    });
  return (
    <Panel
      title={name}
      state={
        <span class="dim">
          {type}, {timingOf(schedule)}
        </span>
      }
      actions={
        <>
          {time.value !== 'past' && (
            <ActButton why={whyNot.value} onPress={run}>
              Run now
            </ActButton>
          )}
          <PauseButton name={pause} isPaused={paused !== null} />
        </>
      }
      facts={[
        ['Ticks run', count(schedule.ticks)],
        ['Skipped', count(schedule.skipped)],
        ...scheduleFacts(schedule, snakeCase),
      ]}
    >
      <PausesOfType type={type} />
      <AttentionAbout name={name} />
      <section class="region">
        <header>
          <h2>Next ticks</h2>
          <span>{ownZone}</span>
        </header>
        <p class="next-ticks">
          {paused !== null && `Paused ${pauseText(paused, now)}`}
          {next.map((at) => (
            <span key={at}>
              <time>{tickText(at, ownZone)}</time>{' '}
              {tickText(at, ownZone) !== tickText(at, zone) && (
                <span class="dim">({clock(at, now)} here)</span>
              )}
            </span>
          ))}
        </p>
      </section>
      <Latest schedule={schedule} />
    </Panel>
  );
}

function Latest({ schedule: { name, runs, skips } }: { readonly schedule: Schedule }) {
  const lines = [
    ...runs.map((run) => ({ at: run.tick_at, line: <Run key={run.task_id} run={run} /> })),
    ...skips.map((skip) => ({ at: skip.last_at, line: <Skip key={skip.first_at} skip={skip} /> })),
  ].sort((a, b) => b.at - a.at);
  return (
    <section class="region">
      <header>
        <h2>Latest runs</h2>
        <a href={hrefOf({ view: 'tasks', filter: { status: 'all', schedule: name } })}>All its tasks</a>
      </header>
      {lines.length === 0 ? (
        <p class="dim">No runs yet.</p>
      ) : (
        <ol class="list">{lines.slice(0, LATEST).map(({ line }) => line)}</ol>
      )}
    </section>
  );
}

function Run({ run }: { readonly run: Schedule['runs'][number] }) {
  const { glyph, tone } = markOf(run, false);
  const took = duration((run.ended_at ?? shownAt.value) - run.submitted_at);
  return (
    <li>
      <Icon of={glyph} tone={tone} />
      <p>
        <a href={hrefOf({ view: 'tasks', id: run.task_id })}>{run.status.replace('_', ' ')}</a>
        <small>
          {run.ended_at === null ? `submitted ${took} ago` : `after ${took}`}
          {run.is_manual && ', run manually'}
        </small>
      </p>
      <time>{clock(run.tick_at, shownAt.value)}</time>
    </li>
  );
}

function Skip({ skip }: { readonly skip: Schedule['skips'][number] }) {
  return (
    <li>
      <Icon of="skipped" />
      <p>
        skipped {plural(skip.count, 'tick')}
        {skip.count > 1 && ` from ${clock(skip.first_at, shownAt.value)}`}
        <small>{causes[skip.cause]}</small>
      </p>
      <time>{clock(skip.last_at, shownAt.value)}</time>
    </li>
  );
}
