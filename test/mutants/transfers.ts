/** A restore is checked before it begins, is paced by its server, and ends when each replica has the data. */
import { of, type Mutant } from './mutant.ts';

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a restore sends frames with any number of messages',
    file: 'src/nats/backup/upload-chunks.ts',
    find: 'ends.length <= FRAME_MESSAGES_MAX',
    replace: 'ends.length <= Infinity',
    tests: of('restores/upload-chunks'),
  },
  {
    breaks: 'a damaged frame gets valid checksums when it is split',
    file: 'src/nats/backup/s2.ts',
    find: 'checksumOf(block) !== body.readUInt32LE(0)',
    replace: 'body.length === 0',
    tests: of('restores/upload-chunks', 'a damaged frame gets no new checksums'),
  },
  {
    breaks: 'a replica that has any message counts as complete',
    file: 'src/cli/backup/await-replicas.ts',
    find: '(stored.get(server) ?? 0) < range.last',
    replace: '!stored.has(server)',
    tests: of(
      'restores/restored-replicas',
      'a restore opens the ledger only when each replica says that it has the last entry',
    ),
  },
  {
    breaks: 'a check passes although the restore would probably fail',
    file: 'src/cli/backup/restore.ts',
    find: 'doubts.length > 0',
    replace: 'doubts.length < 0',
    tests: of('restores/restore-check', 'a check finds a message above max_payload, and a damaged file'),
  },
];

export const transfers: readonly Mutant[] = rows.map((row) => ({ rule: 'transfers', ...row }));
