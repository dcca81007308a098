"""Lets a test run the Swift compiler against the modules of an existing build."""


def module_options(build):
    options = ["-I", build / "Modules"]
    for module_map in build.glob("CTandem*.build/module.modulemap"):
        options += ["-Xcc", f"-fmodule-map-file={module_map}"]
    return options
