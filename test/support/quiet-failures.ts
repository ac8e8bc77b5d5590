/**
 * Runs before every test file. Many tests fail tasks on purpose, and their agents have the default logger. This takes only the lines about
 * failed tasks out of its output, so that any other warning still shows. A logger that a test passes is not affected.
 */
import pino from 'pino';
import { processWide } from '../../src/lib/process-wide.ts';

const aboutFailures = /"msg":"(a task has|\d+ more tasks?) failed/;
const destination = processWide('pinoDestination', () => pino.destination);

pino.destination = (options) => {
  const stream = destination(options);
  const write = stream.write.bind(stream);
  if (options?.dest === process.stderr.fd) stream.write = (line) => aboutFailures.test(line) || write(line);
  return stream;
};
