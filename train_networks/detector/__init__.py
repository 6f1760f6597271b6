"""The detector, which finds whole things: its network, its views and its loss. It is trained with the tracker."""
