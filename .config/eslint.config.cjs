// SPDX-License-Identifier: Apache-2.0
// eslint's rules for new JavaScript files (scripts/lint): all recommended rules.
// This file is CommonJS because only require() follows NODE_PATH to the packages below PANTERA_TOOLS.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {files: ['console/**/*.js'], languageOptions: {globals: globals.browser}},
  {ignores: ['console/**'], languageOptions: {globals: globals.node}},
  // Tests run in Node.js, and hand some of their functions to a browser.
  {files: ['tests/**/*.{js,mjs,cjs}'], languageOptions: {globals: globals.browser}},
  // Scripts have no suffix, so eslint would skip them.
  {files: [(path) => !/\.[^/]*$/.test(path)]},
];
