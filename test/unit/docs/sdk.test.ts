/** docs/reference/sdk.md matches the doc comments and examples. `make docs` regenerates its reference. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sdkReference, sdkStage } from '../../../infra/sdk-reference.ts';
import { laidOut, root, textOf } from '../../support/docs.ts';

const path = join(root, 'docs', 'reference', 'sdk.md');
const heading = '\n## Reference\n';

test('the reference matches the docstrings and examples', async () => {
  const [guides = ''] = textOf('docs/reference/sdk.md').split(heading);
  const intro = `\`examples/sdk.test.ts\` has an example of every call. Those on this page share this setup:\n\n\`\`\`ts\n${sdkStage()}\n\`\`\``;
  const page = `${guides}${heading}\n${intro}\n\n${sdkReference()}\n`;
  await expect(await laidOut(page)).toMatchFileSnapshot(path);
});
