// ESLint's recommended rules, which find mistakes and say nothing about style. .ci/lint sets NODE_PATH for the imports.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [js.configs.recommended, { files: ["**/*.js"], languageOptions: { globals: globals.browser } }];
