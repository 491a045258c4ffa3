// ESLint's settings for the pages. `make javascript-tools` installs the packages.
const modules = `${__dirname}/../../../build/javascript/node_modules`;

module.exports = [
    require(`${modules}/@eslint/js`).configs.recommended,
    {
        languageOptions: {
            ecmaVersion: 2022,
            sourceType: "module",
            globals: require(`${modules}/globals`).browser,
        },
        rules: {eqeqeq: ["error", "smart"], "no-var": "error", "prefer-const": "error"},
    },
];
