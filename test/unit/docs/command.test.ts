/** docs/reference/command.md matches the command's definitions. `make docs` regenerates it. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandReference } from '../../../infra/command-reference.ts';
import { laidOut, root, textOf } from '../../support/docs.ts';

const path = 'docs/reference/command.md';

test('the command reference is current', async () => {
  const [introduction] = textOf(path).split('\n## Exit codes\n');
  await expect(await laidOut(`${introduction}\n${commandReference()}\n`)).toMatchFileSnapshot(
    join(root, path),
  );
});
