/** `conclave storage` shows what uses the fleet's memory and its value stream. */
import type { Command } from 'commander';
import type { StorageView } from '../../index.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { dataKindTitles } from '../../wire/views/data-kinds.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { factsOf, tableOf, type Cell } from '../output/output.ts';
import { clipped, type Printable } from '../output/styled.ts';

export function addStorage(program: Command): void {
  program
    .command('storage')
    .description('show what uses memory and the value stream, and how much space is left')
    .action(onFleet(show));
}

async function show({ fleet, print }: Connected): Promise<void> {
  const view = await fleet.storage();
  print(view, () =>
    view.types.length === 0 ? capacityText(view) : [capacityText(view), '', usageText(view)],
  );
}

function capacityText({ memory, stream }: StorageView): Printable {
  const listed = (parts: Readonly<Record<string, number | null>>): string =>
    Object.entries(parts)
      .flatMap(([what, bytes]) => (bytes === null ? [] : `${byteSize(bytes)} ${what}`))
      .join(', ');
  return factsOf([
    [
      'memory',
      listed({
        'in use': memory.usedBytes,
        reclaimable: memory.reclaimableBytes,
        left: memory.freeBytes,
        limit: memory.maxBytes,
      }),
    ],
    [
      'value stream',
      stream === null
        ? 'not needed yet'
        : listed({
            'in use': stream.liveBytes,
            'of it archived': stream.archiveBytes ?? null,
            garbage: stream.garbageBytes,
            'left for payloads': stream.freeBytes,
            limit: stream.maxBytes,
          }),
    ],
  ]);
}

function usageText({ kinds, other, types, typesTotal, largest }: StorageView): Printable {
  return [
    tableOf(
      ['data', 'memory', 'stream'],
      [
        ...kinds.map((row) => [dataKindTitles[row.kind], ...sizes(row)]),
        ['keys, votes, schedules', ...sizes(other)],
      ],
    ),
    '',
    tableOf(
      ['type', 'tasks', 'memory', 'stream', 'mostly'],
      types.map((row) => [row.type, row.tasks, ...sizes(row), mostly(row)]),
    ),
    ...(types.length < typesTotal ? [`${types.length} of ${typesTotal} types shown`] : []),
    '',
    tableOf(
      ['largest tasks', 'type', 'name', 'status', 'memory', 'stream', 'mostly'],
      largest.map((row) => [
        row.id,
        row.type,
        clipped(row.name ?? '', 40),
        row.status,
        ...sizes(row),
        mostly(row),
      ]),
    ),
  ];
}

function sizes({ memoryBytes, streamBytes }: StorageView['other']): Cell[] {
  return [memoryBytes, streamBytes].map((bytes) => (bytes === 0 ? null : byteSize(bytes)));
}

function mostly({ kinds: [first] }: Pick<StorageView, 'kinds'>): Cell {
  return first && dataKindTitles[first.kind];
}
