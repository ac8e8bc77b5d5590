// Loaded before a program: the files that the program has loaded, as JSON, are the last line on its standard error.
const { writeSync } = require('node:fs');

process.on('exit', () => {
  writeSync(2, `\n${JSON.stringify(Object.keys(require.cache).filter((file) => file !== __filename))}`);
});
