/** A task's live output and log, and the stored logs of its failed attempts. The ledger has no output, so the past shows only those. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { sumOf } from '../../../lib/sum.ts';
import { addressOf } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { at } from '../../state/route.ts';
import { OutputLines, type StreamedPiece, type TextRun } from './output-lines.ts';
import { listTries } from '../../../domain/workflows/tries.ts';
import { sourcesOf } from '../run/run.ts';
import { isRun } from './task-link.ts';
import { Tries } from './tries.tsx';

const pieceKinds = ['value', 'log', 'gap', 'restart'] as const;
const REDRAW_MS = 50;
const REOPEN_MS = 3_000;

interface Props {
  readonly task: Task;
}

export function Output({ task }: Props) {
  return at.value === null ? <Live task={task} /> : <Past task={task} />;
}

/** The tries of one step. `saved` are the task's saved values. */
export function StepTries({
  task,
  saved,
  step,
}: Props & { readonly saved: Workflow['saved']; readonly step: string }) {
  const { lines, problem } = useOutput(task);
  const isPast = at.value !== null;
  const tries = listTries(sourcesOf(task, saved), isPast ? undefined : lines.byTry).filter(
    (each) => each.step === step,
  );
  const gaps = lines.hasGaps ? 'Some output is no longer kept, so log lines may be missing.' : null;
  const unread = problem === null ? gaps : `The log cannot be read: ${problem}`;
  if (
    tries.length <= 1 &&
    (tries[0]?.log.length ?? 0) === 0 &&
    tries[0]?.status !== 'failed' &&
    unread === null
  )
    return null;
  return <Tries tries={tries} note={isPast ? 'The log is not shown for a past moment.' : unread} />;
}

function Live({ task }: Props) {
  const { lines, problem } = useOutput(task);
  const isByTry = !isRun(task) && task.attempts.length > 1;
  const { values, log, logged, hasWithdrawn } = lines;
  const state = task.ended_at === null && problem === null ? 'live' : '';
  return (
    <>
      {(!values.isEmpty || hasWithdrawn || problem !== null) && (
        <section class="region">
          <header>
            <h2>Output</h2>
            <span>{state}</span>
          </header>
          {problem !== null && <p class="bad">The output cannot be read: {problem}</p>}
          {hasWithdrawn && <p class="dim">Earlier output was removed, because a retry writes it again.</p>}
          {!values.isEmpty && <Text label="Output" runs={values.runs()} />}
        </section>
      )}
      {isByTry && <Tries tries={listTries(sourcesOf(task, []), lines.byTry)} note={null} />}
      {!isByTry && !log.isEmpty && (
        <section class="region">
          <header>
            <h2>Log</h2>
            <span>{state}</span>
          </header>
          <Text label="Log" runs={log.runs()} />
        </section>
      )}
      {!isByTry && <StoredLogs attempts={task.attempts.filter(({ attempt }) => !logged.has(attempt))} />}
    </>
  );
}

function Past({ task }: { readonly task: Task }) {
  const pieces = sumOf(task.output ?? [], (each) => each.pieces ?? each.kept);
  const isRunning = task.attempts.at(-1)?.ended_at === null;
  const written =
    pieces === 0
      ? ''
      : ` By then the task had written at least ${pieces} ${pieces === 1 ? 'piece' : 'pieces'}.`;
  return (
    <>
      {(pieces > 0 || isRunning) && (
        <section class="region">
          <header>
            <h2>Output</h2>
          </header>
          <p class="dim">Output is not shown for a past moment.{written}</p>
        </section>
      )}
      <StoredLogs attempts={task.attempts} />
    </>
  );
}

/** The latest is shown; earlier ones are collapsed. */
export function StoredLogs({ attempts }: Pick<Task, 'attempts'>) {
  const [latest, ...earlier] = attempts.filter(({ log }) => log !== undefined).reverse();
  if (latest === undefined) return null;
  const text = ({ attempt, log = '' }: typeof latest) => (
    <Text label={`Log of attempt ${attempt}`} runs={[{ text: log, isNote: false, isLine: true }]} />
  );
  return (
    <section class="region">
      <header>
        <h2>Stored log</h2>
        <span>the end of attempt {latest.attempt}</span>
      </header>
      {text(latest)}
      {earlier.map((each) => (
        <details key={each.attempt}>
          <summary>Attempt {each.attempt}</summary>
          {text(each)}
        </details>
      ))}
    </section>
  );
}

function Text({ label, runs }: { readonly label: string; readonly runs: readonly TextRun[] }) {
  return (
    <div class="tail" role="group" aria-label={label} tabIndex={0}>
      <pre>{runs.map(({ text, isNote }, index) => (isNote ? <i key={index}>{text}</i> : text))}</pre>
    </div>
  );
}

function useOutput(task: Task): { readonly lines: OutputLines; readonly problem: string | null } {
  const lines = useMemo(() => new OutputLines(), []);
  const [, setDraws] = useState(0);
  const [problem, setProblem] = useState<string | null>(null);
  const [openings, setOpenings] = useState(0);
  const isPast = at.value !== null;
  // A stream ends with its task, so it is opened again for an attempt that follows a manual retry.
  useEffect(() => {
    if (task.attempt === 0 || isPast) return undefined;
    const path = `tasks/${encodeURIComponent(task.task_id)}/output`;
    const source = new EventSource(addressOf(path, { after: lines.cursor }));
    let redraw: ReturnType<typeof setTimeout> | undefined;
    let reopen: typeof redraw;
    const draw = (): void => {
      redraw = undefined;
      setDraws((draws) => draws + 1);
    };
    for (const kind of pieceKinds)
      source.addEventListener(kind, ({ data }: MessageEvent<string>) => {
        lines.add(JSON.parse(data) as StreamedPiece);
        redraw ??= setTimeout(draw, REDRAW_MS);
      });
    source.addEventListener('open', () => setProblem(null));
    source.addEventListener('end', () => source.close());
    source.addEventListener('problem', ({ data }: MessageEvent<string>) => {
      source.close();
      setProblem((JSON.parse(data) as { readonly message: string }).message);
    });
    // The browser reconnects by itself after a lost connection, but not after an error status.
    source.addEventListener('error', () => {
      if (source.readyState !== EventSource.CLOSED) return;
      setProblem('the server refused the request; trying again');
      reopen = setTimeout(() => setOpenings(openings + 1), REOPEN_MS);
    });
    return () => {
      source.close();
      clearTimeout(reopen);
    };
  }, [task.attempt, openings, isPast]);
  return { lines, problem };
}
