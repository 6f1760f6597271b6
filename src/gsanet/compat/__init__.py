"""Everything that only serves programs and stored files of earlier releases.

=========  ==========  ============================================================================================
revision   version     stored
=========  ==========  ============================================================================================
f62eafd    0.1.0       summaries with options but no request; ``last.pt`` in format 1; two ONNX files for each size
6fc2cfd    0.2.0.dev0  summaries and ``last.pt`` as before; one ONNX file for all sizes
ed6623d    0.2.0.dev0  summaries with the request; ``last.pt`` in format 2; a tracker without a memory
bc546ce0   0.2.0.dev0  summaries with hashes of the masks; a tracker whose encoder is a file of its own
2815c0c9   0.2.0.dev0  mattes; a tracker with weights for clicks
9f2fe005   0.2.0.dev0  jobs of the server, whose masks have their opacity as alpha
235186f8   0.2.0.dev0  summaries with edits; folders of jobs with the file ``keep``
4d278477   0.3.0       summaries with a backdrop and a crop for each frame; jobs with shots and areas
ec5dfeec   0.4.0       the folder of the app, whose jobs stay until the user deletes them
c9621f02   0.5.0       the journal of a stopped run, and the projects of the app
=========  ==========  ============================================================================================

The first word of a file's name is the package that uses it: ``segment_summaries.py`` may import what ``segment`` may.
:mod:`gsanet.compat.names` serves all packages.
"""
