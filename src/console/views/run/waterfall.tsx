/** The rows of a run on their common axis. Only those in sight are rendered. */
import { useMemo } from 'preact/hooks';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { LongList, type Column } from '../../parts/long-list.tsx';
import { useSize } from '../../parts/size.ts';
import { duration } from '../../parts/wording.ts';
import { shownAt } from '../../state/shown.ts';
import { axisOf, labelsOn, placeOn, type Axis } from './folded-axis.ts';
import { RowActions } from './row-actions.tsx';
import { currentRow, type RunRow, type RowState } from './rows.ts';
import { startedBy } from './run.ts';
import { taskHref } from '../tasks/task-link.ts';

interface Props {
  readonly rows: readonly RunRow[];
  /** The same rows without what the log adds later. They set the axis, so that no bar moves then. */
  readonly recorded: readonly RunRow[];
  /** The key of the row whose panel is open. */
  readonly open: string | null;
  readonly onOpen: (row: RunRow) => void;
  readonly onFold: (row: RunRow) => void;
}

/** More folds are too narrow to be shaded. */
const SHADED_MAX = 60;

const glyphs: Readonly<Record<RowState, Glyph>> = {
  done: 'completed',
  failed: 'failed',
  running: 'running',
  waiting: 'suspended',
  unfinished: 'cancelled',
  ignored: 'none',
};

const keyOf = ({ key }: RunRow): string => key;
const percent = (share: number): string => `${(100 * share).toFixed(3)}%`;

export function Waterfall({ rows, recorded, open, onOpen, onFold }: Props) {
  const axis = useMemo(() => axisOf(recorded), [recorded]);
  const columns = useMemo(
    (): readonly Column<RunRow>[] => [
      { head: 'Step', cell: (row) => <Name row={row} onFold={onFold} /> },
      { head: <Scale axis={axis} />, cell: (row) => <Bar row={row} axis={axis} /> },
      { head: 'Took', isNumber: true, cell: ({ from, to }) => (to === null ? '' : duration(to - from)) },
      { head: <span class="sr">Actions</span>, cell: (row) => <RowActions row={row} isBrief /> },
    ],
    [axis, onFold],
  );
  return (
    <section class="waterfall" style={{ '--folds': shadesOf(axis) }}>
      <LongList
        name="Timeline"
        isSteady
        reveal={open ?? currentRow(rows)?.key}
        {...{ rows, keyOf, columns, open, onOpen }}
      />
    </section>
  );
}

function shadesOf(axis: Axis): string {
  const folds = axis.filter(({ isFolded }) => isFolded);
  if (folds.length === 0 || folds.length > SHADED_MAX) return 'none';
  const stops = folds.map(
    ({ left, right }) => `transparent 0 ${percent(left)}, var(--fold) 0 ${percent(right)}`,
  );
  return `linear-gradient(to right, ${stops.join(', ')}, transparent 0)`;
}

export function RowIcon({ row: { state, kind, subject } }: { readonly row: RunRow }) {
  const special =
    subject.kind === 'message' ? 'message' : kind === 'vote' && state === 'waiting' ? 'ballot' : null;
  const tone = state === 'failed' ? 'bad' : state === 'running' || state === 'waiting' ? 'accent' : 'dim';
  if (subject.kind === 'more') return <Icon of="up" tone="dim" />;
  return <Icon of={special ?? glyphs[state]} tone={tone} label={state} />;
}

function Name({ row, onFold }: Pick<Props, 'onFold'> & { readonly row: RunRow }) {
  const { depth, label, kind, note, undo, state, isUnfolded, subject } = row;
  const started = subject.kind === 'step' ? startedBy(subject.step) : null;
  return (
    <div class={`what ${state} ${subject.kind === 'run' ? 'whole' : ''}`} style={{ '--depth': depth }}>
      {isUnfolded !== undefined && (
        <button
          class="fold"
          aria-expanded={isUnfolded}
          aria-label={`Rows of ${label}`}
          onClick={() => onFold(row)}
        >
          <Icon of="on" />
        </button>
      )}
      <RowIcon row={row} />
      <b title={label}>{label}</b>
      {kind !== '' && <small>{kind}</small>}
      {undo !== undefined && <em title={undo}>{undo}</em>}
      <span title={note}>
        {started === null ? (
          note
        ) : (
          <a class="accent" href={taskHref(started)} aria-label={`Open the task of ${label}`}>
            Open the task
          </a>
        )}
      </span>
    </div>
  );
}

function Scale({ axis }: { readonly axis: Axis }) {
  const [box, { width }] = useSize<HTMLDivElement>();
  return (
    <div class="lane" ref={box}>
      <span class="sr">Time, with long waits folded</span>
      {width > 0 &&
        labelsOn(axis, width, shownAt.peek()).map(({ place, text, isFold }, index) => (
          <span
            key={index}
            class={isFold ? 'folded' : 'mark'}
            style={{ left: percent(place) }}
            aria-hidden="true"
          >
            {text}
          </span>
        ))}
    </div>
  );
}

/** Outlined while it waits, filled while a handler works, and a dot if it has no duration. */
function Bar({ row, axis }: { readonly row: RunRow; readonly axis: Axis }) {
  const { from, to, workFrom, state, subject } = row;
  const part = (kind: string, start: number, end: number) => {
    const [left, right] = [placeOn(axis, start), placeOn(axis, end)];
    return <i class={`${kind} ${state}`} style={{ '--left': percent(left), width: percent(right - left) }} />;
  };
  if (subject.kind === 'more') return <div class="lane" />;
  if (to === null) return <div class="lane">{part('point', from, from)}</div>;
  return (
    <div class="lane">
      {workFrom !== from && part('waited', from, workFrom ?? to)}
      {workFrom !== null && part('worked', workFrom, to)}
    </div>
  );
}
